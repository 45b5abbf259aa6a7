about: Late samples are dated by the clock that was set back, so they miss the outage of the checks.
trial: traffic
breaks: [false_part_downtime]
world:
  services:
  - name: oak
    page_after: 60
    traffic:
      rate: 20
      sources: [servers, clients]
      label: tenant
      prometheus_every: 15
      prometheus_delay: 30
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - {at: 143, kind: error, subject: oak, seconds: 45}
  - at: 143
    kind: requests_fail
    subject: oak
    seconds: 45
    share: 1.0
    sources: [servers, clients]
    storm: 5
  - {at: 187, kind: clock, seconds: 600}
  seconds: 1007
  seed: 84
  teams:
  - {name: red}
  epoch: 1795424680.0
  scrape_every: 5
