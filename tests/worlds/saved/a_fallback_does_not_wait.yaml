about: The planted fault of this name breaks the rule needless_fallback here.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat, fallback: spare}
  - {name: spare, team: null, takes_tickets: false}
  events:
  - {at: 8, kind: '503', subject: chat, seconds: 15}
  - {at: 10, kind: error, subject: oak, seconds: 60}
  seconds: 60
