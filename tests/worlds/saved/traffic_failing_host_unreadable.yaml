about: The only host that fails cannot be read. The counts of the others are no recovery.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      clients: 3
      label: tenant
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 83
    kind: requests_fail
    subject: oak
    seconds: 154
    share: 1.0
    sources: [clients]
    host: client2
  - at: 182
    kind: unreadable
    subject: oak
    seconds: 50
    sources: [clients]
    host: client2
  seconds: 254
  seed: 48
  teams:
  - {name: red}
  epoch: 1795424427.0
  scrape_every: 30
