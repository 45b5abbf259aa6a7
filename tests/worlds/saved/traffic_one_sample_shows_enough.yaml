about: A single sample shows that most of a minute was lost, which pages.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    needs: elm
    traffic:
      rate: 20
      sources: [clients]
      label: tenant
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic: {rate: 1000}
    has_checks: false
  destinations:
  - {name: blue-other, kind: slack, team: blue}
  - {name: red-other, kind: alertmanager}
  events:
  - at: 158
    kind: requests_fail
    subject: elm
    seconds: 250
    share: 1.0
    sources: [servers]
  seconds: 292
  seed: 2056
  teams:
  - {name: blue}
  - {name: red}
  epoch: 1795424669.0
  scrape_every: 60
