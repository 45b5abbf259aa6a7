about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, every: 3600, within: 30}
  - {name: aspen, team: blue, address: 192.0.2.2, every: 3600, within: 10, remind: 60}
  - {name: beech, team: green, address: 192.0.2.2, every: 60, within: 10, page_after: 45}
  destinations:
  - {name: blue-webhook, team: blue}
  - {name: blue-alertmanager, kind: alertmanager, team: blue, takes_tickets: false}
  - {name: green-alertmanager, kind: alertmanager, team: green}
  - {name: green-pagerduty, kind: pagerduty, team: green}
  - {name: red-alertmanager, kind: alertmanager}
  - {name: manager, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 0.0, kind: error, subject: aspen, seconds: 56.3}
  - {at: 15.9, kind: hang, subject: beech, seconds: 185.3}
  - {at: 52.1, kind: change, subject: beech}
  - {at: 71.2, kind: clock, seconds: 30.0}
  seconds: 301.0
  locations: 2
  escalation: 30
  seed: 1050
