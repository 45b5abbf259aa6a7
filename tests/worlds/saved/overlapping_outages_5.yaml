about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, every: 60, within: 10, page_after: 20, remind: 60}
  - {name: walnut, address: 192.0.2.99, every: 60}
  - {name: aspen, address: 192.0.2.4, every: 60, within: 10, page_after: 20, remind: 120, writes: true}
  - {name: beech, team: green, page_after: null}
  - {name: poplar, team: green, address: 192.0.2.99, every: 10}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green, takes_tickets: false}
  - {name: green-slack, kind: slack, team: green, takes_tickets: false, fallback: green-pagerduty, group_seconds: 30}
  - {name: red-slack, kind: slack, fallback: green-slack, group_seconds: 5}
  - {name: red-alertmanager, kind: alertmanager, fallback: spare}
  - {name: spare, team: null, takes_tickets: false}
  - {name: manager, kind: slack, team: null, takes_tickets: false}
  events:
  - {at: 12.4, kind: hang, subject: aspen, seconds: 137.6}
  - {at: 12.4, kind: pause, subject: centre, seconds: 12.0, cue: aspen}
  - {at: 14.2, kind: error, subject: alder, seconds: 129.4}
  - {at: 144.6, kind: remove, subject: walnut}
  - {at: 152.6, kind: add, subject: poplar}
  - {at: 160.6, kind: change, subject: poplar}
  - {at: 168.6, kind: change, subject: poplar}
  - {at: 176.6, kind: change, subject: poplar}
  - {at: 184.6, kind: change, subject: poplar}
  - {at: 192.6, kind: change, subject: poplar}
  - {at: 200.6, kind: change, subject: poplar}
  seconds: 221.0
  escalation: 30
  seed: 783
