about: A step of the clock adds no downtime while the servers cannot be read.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 1000
      sources: [servers, clients]
      servers: 3
      clients: 3
      label: route
    has_checks: false
  destinations:
  - {name: red-other, kind: slack}
  events:
  - at: 40
    kind: requests_fail
    subject: oak
    seconds: 114
    share: 1.0
    sources: [clients]
  - at: 40
    kind: reset
    subject: oak
    seconds: 114
    sources: [servers]
  - {at: 53, kind: clock_ahead, seconds: 600}
  seconds: 783
  seed: 25
  teams:
  - {name: red}
  epoch: 1795424629.0
  scrape_every: 5
