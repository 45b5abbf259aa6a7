about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, team: green, address: 192.0.2.2, every: 60, within: 30, page_after: 10, remind: 60}
  - {name: aspen, every: 300, within: 10, page_after: null}
  - {name: beech, team: green, every: 60, within: 30, needs: alder}
  destinations:
  - {name: green-slack, kind: slack, team: green}
  - {name: green-webhook, team: green, fallback: green-slack}
  - {name: red-slack, kind: slack, group_seconds: 5}
  - {name: red-webhook, takes_tickets: false}
  - {name: all-pagerduty, kind: pagerduty, team: all, takes_tickets: false, fallback: red-webhook}
  - {name: manager, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 22.6, kind: error, subject: alder, seconds: 277.3}
  - {at: 43.8, kind: silence_button, subject: alder, seconds: 90.0}
  - {at: 47.3, kind: '503', subject: green-slack, seconds: 253.9}
  - {at: 154.6, kind: acknowledge, subject: alder}
  - {at: 162.0, kind: acknowledge_in_pager, subject: beech}
  - {at: 162.6, kind: error, subject: beech, seconds: 561.2}
  - {at: 308.1, kind: acknowledge_in_pager, subject: alder}
  seconds: 416.0
  locations: 2
  escalation: 90
  seed: 593
