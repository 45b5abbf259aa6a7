about: Counts that only catch up with the page of a check wake nobody again.
trial: traffic
world:
  services:
  - name: oak
    needs: elm
    traffic: {servers: 3}
  - name: elm
    address: 192.0.2.2
    traffic: {rate: 20.0, label: tenant}
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 108.0, kind: error, subject: elm, seconds: 130.0}
  - at: 108.0
    kind: requests_fail
    subject: elm
    seconds: 130.0
    share: 1.0
    sources: [servers]
  seconds: 252.0
  seed: 137
  teams:
  - {name: red}
  epoch: 1795424616.0
  scrape_every: 30
