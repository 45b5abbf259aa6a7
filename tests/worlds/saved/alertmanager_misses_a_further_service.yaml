about: A follower fails after its cause has paged. Only the text of the alert changes, so Alertmanager tells nobody, and cannot
  route it by its service.
world:
  services:
  - {name: oak}
  - {name: elm, needs: oak}
  destinations:
  - {name: alerts, kind: alertmanager}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 40, kind: error, subject: elm, seconds: 70}
  seconds: 90
