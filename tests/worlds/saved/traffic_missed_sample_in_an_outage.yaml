about: A count across a missed sample adds no time to an outage of all checks.
trial: traffic
world:
  services:
  - name: oak
    traffic:
      sources: [servers, clients]
      label: tenant
      prometheus_every: 60
  destinations:
  - {name: red-other, kind: slack}
  events:
  - {at: 147, kind: error, subject: oak, seconds: 45}
  - at: 147
    kind: requests_fail
    subject: oak
    seconds: 45
    share: 1.0
    sources: [servers, clients]
  - at: 179
    kind: reset
    subject: oak
    seconds: 5
    sources: [clients]
    host: client1
  seconds: 765
  seed: 64
  teams:
  - {name: red}
  epoch: 1795424599.0
