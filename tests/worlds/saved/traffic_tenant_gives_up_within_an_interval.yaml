about: After a tenant has given up, its last failed requests stand for a minute, and not for the rest of the interval.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      servers: 3
      label: route
      rare_every: 82
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 57
    kind: requests_fail
    subject: oak
    seconds: 139
    share: 1.0
    sources: [servers, clients]
    part: initech
  - {at: 196, kind: idle, subject: oak, seconds: 400, part: initech}
  seconds: 746
  seed: 3275
  teams:
  - {name: red}
  epoch: 1795424564.0
  scrape_every: 15
