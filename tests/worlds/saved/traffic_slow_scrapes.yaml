about: A partial failure pages in time although its counters are read once a minute.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 5
      sources: [servers, clients]
    has_checks: false
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 162
    kind: requests_fail
    subject: oak
    seconds: 190
    share: 0.2
    sources: [servers, clients]
  seconds: 296
  seed: 53
  teams:
  - {name: red}
  epoch: 1795424415.0
  scrape_every: 60
