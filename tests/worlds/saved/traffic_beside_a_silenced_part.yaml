about: A general failure pages in time while one part is silenced.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 1000
      sources: [servers, clients]
      label: route
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 136, kind: silence, subject: oak, seconds: 462, part: acme}
  - at: 295
    kind: requests_fail
    subject: oak
    seconds: 154
    share: 0.2
    sources: [servers, clients]
  seconds: 429
  seed: 175
  teams:
  - {name: red}
  epoch: 1795424699.0
  scrape_every: 60
