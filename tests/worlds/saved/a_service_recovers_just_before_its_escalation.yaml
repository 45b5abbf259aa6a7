about: The first good result comes seconds before a reminder and an escalation are due, so neither is sent.
world:
  services:
  - {name: oak, every: 2, within: 1, remind: 40}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 34.5}
  seconds: 80
  escalation: 40
