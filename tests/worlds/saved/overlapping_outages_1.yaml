about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, team: green, every: 30, within: 10, page_after: 20, remind: 60, is_job: true, writes: true, retries: 3,
    run_seconds: 7}
  - {name: aspen, address: 192.0.2.2, every: 3600, within: 30, is_job: true}
  - {name: beech, address: 192.0.2.2, every: 60, within: 10, page_after: 20}
  destinations:
  - {name: green-slack, kind: slack, team: green}
  - {name: green-alertmanager, kind: alertmanager, team: green, takes_tickets: false, fallback: green-slack}
  - {name: red-webhook}
  - {name: manager, kind: pagerduty, team: null, takes_tickets: false}
  events:
  - {at: 16.3, kind: error, subject: beech, seconds: 145.9}
  - {at: 27.7, kind: kill, subject: centre, seconds: 1.0}
  - {at: 29.7, kind: stuck, subject: alder, seconds: 89.4}
  - {at: 47.9, kind: remove, subject: beech}
  seconds: 222.0
  locations: 2
  escalation: 30
  seed: 190
