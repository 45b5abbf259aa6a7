about: An incident pages twice. Alertmanager notices the second page only if its labels are new.
world:
  services:
  - {name: oak}
  destinations:
  - {name: alerts, kind: alertmanager, group_interval: 300}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 20}
  - {at: 65, kind: error, subject: oak, seconds: 60}
  seconds: 100
