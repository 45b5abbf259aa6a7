about: Maintenance overruns its window. The team with two services that need it gets one page.
world:
  services:
  - {name: oak}
  - {name: elm, address: 192.0.2.2, needs: oak, team: blue, every: 10}
  - {name: fir, address: 192.0.2.3, needs: oak, team: blue, every: 30}
  destinations:
  - {name: chat}
  - {name: blue-chat, team: blue}
  - {name: blue-alerts, kind: alertmanager, team: blue}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 60}
  - {at: 10, kind: error, subject: oak, seconds: 120}
  - {at: 10, kind: error, subject: elm, seconds: 120}
  - {at: 10, kind: error, subject: fir, seconds: 120}
  seconds: 120
