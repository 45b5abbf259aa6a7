about: A failure that begins just before a scrape pages after the next one.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic: {rate: 5.0, clients: 3, label: route}
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic: {rate: 20.0, label: tenant}
  destinations:
  - {name: blue-other, kind: alertmanager, team: blue}
  - {name: red-other, kind: pagerduty}
  events:
  - at: 147.0
    kind: requests_fail
    subject: elm
    seconds: 252.0
    share: 0.2
    sources: [servers]
  seconds: 281.0
  seed: 333
  teams:
  - {name: blue}
  - {name: red}
  epoch: 1795424546.0
  scrape_every: 60
