about: The clock is set back during an outage. Its failures are not charged again when that time comes round.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      rate: 20
      sources: [servers, clients]
      servers: 3
      clients: 3
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - {at: 53, kind: error, subject: oak, seconds: 94}
  - at: 53
    kind: requests_fail
    subject: oak
    seconds: 94
    share: 1.0
    sources: [clients]
    storm: 5
  - {at: 98, kind: clock, seconds: 600}
  seconds: 828
  seed: 2085
  teams:
  - {name: red}
  epoch: 1795424481.0
  scrape_every: 5
