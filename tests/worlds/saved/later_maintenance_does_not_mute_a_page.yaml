about: A service pages. Then one that it needs fails in a window, which must not hold back the escalation.
world:
  services:
  - {name: oak, every: 30, within: 2}
  - {name: pine, address: 192.0.2.2, needs: oak}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: pine, seconds: 200}
  - {at: 25, kind: maintenance, subject: oak, seconds: 200}
  - {at: 30, kind: error, subject: oak, seconds: 180}
  seconds: 150
  escalation: 80
