about: The planted fault of this name breaks the rule escalation here.
world:
  services:
  - {name: oak, remind: 30}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 120}
  seconds: 100
  escalation: 50
