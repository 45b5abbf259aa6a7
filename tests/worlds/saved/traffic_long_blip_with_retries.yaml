about: An outage that the checks have timed is charged once, although it was too short for them to page.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic:
      rate: 20.0
      sources: [servers, clients]
      servers: 3
      label: route
      prometheus_every: 30
      prometheus_delay: 5
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 128.0, kind: error, subject: oak, seconds: 45.0}
  - at: 128.0
    kind: requests_fail
    subject: oak
    seconds: 45.0
    share: 1.0
    sources: [servers, clients]
    storm: 5
  seed: 364
  teams:
  - {name: red}
  epoch: 1795424520.0
  scrape_every: 5
