about: A short return is only an update.
trial: traffic
world:
  services:
  - name: oak
    page_after: 60
    traffic:
      rate: 5
      sources: [servers, clients]
  destinations:
  - {name: red-other, kind: slack}
  events:
  - at: 58
    kind: requests_fail
    subject: oak
    seconds: 207
    share: 0.2
    sources: [servers, clients]
  - {at: 479, kind: clock, seconds: 45}
  - at: 482
    kind: requests_fail
    subject: oak
    seconds: 70
    share: 0.2
    sources: [servers, clients]
  seconds: 532
  seed: 113
  teams:
  - {name: red}
  epoch: 1795424514.0
  scrape_every: 10
