about: A service and a job fail after the one that they need has paged. The service stays down when that one is back.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, needs: oak}
  - {name: fir, every: 30, needs: oak, is_job: true}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 80}
  - {at: 40, kind: error, subject: elm, seconds: 170}
  - {at: 45, kind: error, subject: fir, seconds: 30}
  seconds: 250
  escalation: 50
