about: Most requests fail in the second count, which is a page and no ticket.
trial: traffic
world:
  services:
  - name: oak
    every: 1
    within: 1
    traffic: {rate: 3, label: route, prometheus_every: 60}
  destinations:
  - {name: red-other, kind: slack}
  events:
  - at: 172
    kind: requests_fail
    subject: oak
    seconds: 155
    share: 0.8
    sources: [servers]
  seconds: 316
  seed: 309
  teams:
  - {name: red}
  epoch: 1795424468.0
  scrape_every: 10
