about: A rename loses the first counts of an outage that has paged. The later ones are not worse.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 5
      sources: [servers, clients]
      label: tenant
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 154, kind: error, subject: oak, seconds: 178}
  - at: 154
    kind: requests_fail
    subject: oak
    seconds: 178
    share: 1.0
    sources: [clients]
    storm: 5
  - {at: 190, kind: rename, subject: oak}
  seconds: 366
  seed: 2045
  teams:
  - {name: red}
  epoch: 1795424614.0
  scrape_every: 60
