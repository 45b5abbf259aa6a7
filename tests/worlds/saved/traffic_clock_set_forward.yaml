about: A step of the clock in an outage adds no downtime.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 1000.0
      sources: [servers, clients]
      servers: 3
      clients: 3
      label: route
    has_checks: false
  destinations:
  - {name: red-other, kind: slack}
  events:
  - at: 40.0
    kind: requests_fail
    subject: oak
    seconds: 114.0
    share: 1.0
    sources: [clients]
  - {at: 53.0, kind: clock_ahead, seconds: 600.0}
  seconds: 783.0
  seed: 25
  teams:
  - {name: red}
  epoch: 1795424629.0
  scrape_every: 5
