about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, address: 192.0.2.2, page_after: 10}
  - {name: aspen, address: 192.0.2.2, every: 60, within: 30, page_after: null, remind: 60, writes: true}
  - {name: beech, remind: 120}
  - {name: birch, address: 192.0.2.2, every: 60, within: 30, page_after: 45}
  destinations:
  - {name: red-webhook, fallback: spare}
  - {name: red-pagerduty, kind: pagerduty, fallback: spare}
  - {name: all-webhook, team: all}
  - {name: spare, kind: slack, team: null, takes_tickets: false}
  - {name: manager, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 26.7, kind: error, subject: birch, seconds: 20.0}
  - {at: 30.6, kind: error, subject: beech, seconds: 23.2}
  - {at: 36.4, kind: hang, subject: alder, seconds: 46.7}
  - {at: 38.2, kind: hang, subject: aspen, seconds: 107.5}
  - {at: 61.7, kind: error, subject: birch, seconds: 45.0}
  - {at: 121.7, kind: error, subject: birch, seconds: 45.0}
  seconds: 188.0
  escalation: 30
  is_shorthand: true
  seed: 373
