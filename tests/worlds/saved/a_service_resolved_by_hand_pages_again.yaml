about: Somebody resolves a service that is still down. It pages and escalates as a new outage, and not as a return.
world:
  services:
  - {name: oak, every: 10, within: 1}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 130}
  - {at: 40, kind: resolve, subject: oak}
  seconds: 180
  escalation: 40
