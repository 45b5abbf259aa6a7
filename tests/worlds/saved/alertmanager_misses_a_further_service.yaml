about: A service joins an incident. Alertmanager can route it only if it has an alert of its own.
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
