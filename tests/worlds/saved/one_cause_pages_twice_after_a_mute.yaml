about: Maintenance overruns its window. The service and the one that needs it must be one page.
world:
  services:
  - {name: oak, every: 10}
  - {name: elm, address: 192.0.2.2, needs: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 50}
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 12, kind: error, subject: elm, seconds: 100}
  seconds: 100
