about: A service recovers, and the engine is killed before it has confirmed that. At its start it escalates from its snapshot,
  before it has read the good results again.
world:
  services:
  - {name: oak, within: 1}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 24}
  - {at: 44.5, kind: kill, seconds: 3.0}
  seconds: 70.0
  escalation: 32
