about: A stray error does not date a follower before the page of its cause, so it pages when it outlasts that.
trial: traffic
world:
  services:
  - name: oak
    needs: elm
    traffic:
      rate: 5
      sources: [clients]
      clients: 3
      label: tenant
  - name: elm
    address: 192.0.2.2
    traffic:
      rate: 20
      sources: [servers, clients]
      label: tenant
  destinations:
  - {name: red-other, kind: alertmanager}
  events:
  - at: 0
    kind: requests_fail
    subject: oak
    seconds: 623
    share: 5.0e-05
    sources: [clients]
  - at: 43
    kind: requests_fail
    subject: elm
    seconds: 149
    share: 1.0
    sources: [servers, clients]
  - {at: 63, kind: maintenance, subject: elm, seconds: 60}
  - at: 142
    kind: requests_fail
    subject: oak
    seconds: 357
    share: 0.3
    sources: [clients]
  seconds: 356
  seed: 3057
  teams:
  - {name: red}
  epoch: 1795424422.0
