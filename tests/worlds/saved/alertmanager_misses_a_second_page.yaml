about: A service returns 25 s after its all-clear. Its alert has the same labels, and Alertmanager has not yet looked at the
  old one's end, so it tells nobody.
world:
  services:
  - {name: oak}
  destinations:
  - {name: alerts, kind: alertmanager, group_interval: 300}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 20}
  - {at: 65, kind: error, subject: oak, seconds: 60}
  seconds: 100
