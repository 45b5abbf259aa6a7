about: Real requests stop. The probes that the servers still count are no recovery.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
  destinations:
  - {name: red-chat}
  events:
  - at: 142
    kind: requests_fail
    subject: oak
    seconds: 193
    share: 0.3
    sources: [servers, clients]
  - {at: 335, kind: idle, subject: oak, seconds: 450}
  seconds: 722
  seed: 139
  teams:
  - {name: red}
  epoch: 1795424599.0
  scrape_every: 60
