about: Chance proves the failure of one route first. The page must not limit it to that route.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    needs: elm
    traffic:
      rate: 20
      sources: [servers, clients]
      label: route
      prometheus_every: 15
      prometheus_delay: 10
  - name: elm
    address: 192.0.2.2
    traffic:
      rate: 5
      sources: [clients]
      label: route
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 94
    kind: requests_fail
    subject: elm
    seconds: 374
    share: 0.1
    sources: [clients]
  seconds: 159
  seed: 3056
  teams:
  - {name: red}
  epoch: 1795424561.0
  scrape_every: 5
