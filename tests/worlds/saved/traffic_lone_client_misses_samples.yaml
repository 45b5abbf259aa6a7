about: Prometheus misses samples of a lone client. That is neither its recovery, nor a reason to page.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic:
      sources: [servers, clients]
      clients: 3
      label: tenant
      prometheus_every: 30
      prometheus_delay: 5
  destinations:
  - {name: red-other, kind: pagerduty}
  events:
  - at: 116
    kind: requests_fail
    subject: oak
    seconds: 246
    share: 1.0
    sources: [clients]
    host: client3
  - at: 199
    kind: unreadable
    subject: oak
    seconds: 50
    sources: [clients]
    host: client3
  seconds: 320
  seed: 1048
  teams:
  - {name: red}
  epoch: 1795424691.0
  scrape_every: 5
