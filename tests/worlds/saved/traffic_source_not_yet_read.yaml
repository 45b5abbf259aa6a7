about: A source whose next count is still to come is not said to see nothing.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      servers: 3
      label: tenant
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 166
    kind: requests_fail
    subject: oak
    seconds: 154
    share: 0.05
    sources: [servers, clients]
    storm: 3
  seconds: 234
  seed: 240
  teams:
  - {name: red}
  epoch: 1795424577.0
  scrape_every: 60
