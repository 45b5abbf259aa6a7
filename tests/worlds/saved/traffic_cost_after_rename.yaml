about: The cost of an outage includes its time under the former name.
trial: traffic
world:
  services:
  - name: oak
    traffic: {rate: 20, servers: 3, label: route, prometheus_every: 30, prometheus_delay: 5}
  destinations:
  - {name: red-chat}
  events:
  - at: 124
    kind: requests_fail
    subject: oak
    seconds: 181
    share: 1.0
    sources: [servers]
    host: server2
  - {at: 240, kind: rename, subject: oak}
  seconds: 408
  seed: 187
  teams:
  - {name: red}
  epoch: 1795424523.0
  scrape_every: 5
