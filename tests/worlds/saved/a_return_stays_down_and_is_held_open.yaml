about: An acknowledged outage returns and stays down, which pages and escalates anew. No reminder comes in the ten healthy
  minutes that follow.
world:
  services:
  - {name: oak, every: 20, within: 1, remind: 60}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 45}
  - {at: 45, kind: acknowledge, subject: oak}
  - {at: 110, kind: error, subject: oak, seconds: 230}
  seconds: 1010
  escalation: 40
