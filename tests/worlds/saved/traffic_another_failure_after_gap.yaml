about: A failure that a further source sees pages, soon after the end of the last one.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      servers: 3
      label: route
    has_checks: false
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - at: 30
    kind: requests_fail
    subject: oak
    seconds: 91
    share: 0.2
    sources: [clients]
  - at: 76
    kind: unreadable
    subject: oak
    seconds: 50
    sources: [clients]
  - at: 191
    kind: requests_fail
    subject: oak
    seconds: 91
    share: 0.05
    sources: [servers, clients]
  seconds: 270
  seed: 234
  teams:
  - {name: red}
  epoch: 1795424438.0
  scrape_every: 5
