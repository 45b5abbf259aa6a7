about: A return ends after ten healthy minutes, also if no probe arrives.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 20
      sources: [clients]
      label: route
    has_checks: false
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - at: 56
    kind: requests_fail
    subject: oak
    seconds: 142
    share: 1.0
    sources: [clients]
  - at: 355
    kind: requests_fail
    subject: oak
    seconds: 70
    share: 1.0
    sources: [clients]
  seconds: 1159
  seed: 93
  teams:
  - {name: red}
  epoch: 1795424503.0
  scrape_every: 15
