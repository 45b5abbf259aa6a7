about: A step of the clock does not page again for the same failure.
trial: traffic
world:
  services:
  - name: oak
    traffic: {servers: 3}
  - name: elm
    team: blue
    address: 192.0.2.2
    traffic: {rate: 1000.0, label: route}
    has_checks: false
  destinations:
  - {name: blue-other, kind: alertmanager, team: blue}
  - {name: red-other, kind: alertmanager}
  events:
  - at: 35.0
    kind: requests_fail
    subject: elm
    seconds: 151.0
    share: 0.2
    sources: [servers]
  - {at: 196.0, kind: clock_ahead, seconds: 600.0}
  seconds: 216.0
  seed: 370
  teams:
  - {name: blue}
  - {name: red}
  epoch: 1795424498.0
  scrape_every: 15
