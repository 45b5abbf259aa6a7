about: The retries in a blip of the checks add no downtime.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic:
      sources: [servers, clients]
      label: tenant
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 80.0, kind: error, subject: oak, seconds: 20.0}
  - at: 80.0
    kind: requests_fail
    subject: oak
    seconds: 20.0
    share: 1.0
    sources: [servers, clients]
    storm: 5
  seconds: 423.0
  seed: 63
  teams:
  - {name: red}
  epoch: 1795424424.0
  scrape_every: 15
