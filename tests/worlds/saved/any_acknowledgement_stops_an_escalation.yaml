about: The planted fault of this name breaks the rule escalation here.
world:
  services:
  - {name: oak}
  - {name: elm, team: blue}
  destinations:
  - {name: chat}
  - {name: blue-chat, team: blue}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 10, kind: error, subject: elm, seconds: 100}
  - {at: 30, kind: acknowledge_own, subject: oak}
  seconds: 90
  escalation: 30
