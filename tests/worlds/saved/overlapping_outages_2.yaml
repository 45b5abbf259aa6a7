about: An earlier version broke a promise in this world. It is kept whole, because that fault is gone and cannot guide a shrinking.
world:
  services:
  - {name: alder, team: green, every: 60, within: 30, page_after: null, remind: 60}
  - {name: aspen, within: 10, remind: 60, has_extra_check: true}
  - {name: beech, address: 192.0.2.2, every: 10, within: 5, page_after: 20, remind: 60, writes: true}
  - {name: birch, every: 2, page_after: null, remind: 120, needs: aspen}
  destinations:
  - {name: green-webhook, team: green, fallback: spare}
  - {name: green-pagerduty, kind: pagerduty, team: green}
  - {name: red-pagerduty, kind: pagerduty, fallback: spare}
  - {name: red-webhook, fallback: spare}
  - {name: all-alertmanager, kind: alertmanager, team: all, takes_tickets: false, fallback: spare}
  - {name: spare, team: null, takes_tickets: false}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 7.8, kind: acknowledge, subject: alder}
  - {at: 10.9, kind: error, subject: aspen, seconds: 29.1}
  - {at: 14.4, kind: hang, subject: alder, seconds: 1.9}
  - {at: 15.1, kind: error, subject: beech, seconds: 95.7}
  - {at: 15.1, kind: kill, subject: centre, seconds: 1.0, cue: beech, delay: 2.0}
  - {at: 15.1, kind: restart, subject: az1, seconds: 1.0, cue: beech, delay: 9.0}
  - {at: 15.1, kind: restart, subject: centre, seconds: 1.0, cue: beech, delay: 12.0}
  - {at: 15.1, kind: restart, subject: centre, seconds: 1.0, cue: beech, delay: 19.0}
  - {at: 36.5, kind: stall, subject: all-alertmanager, seconds: 48.9}
  - {at: 37.5, kind: hang, subject: birch, seconds: 146.7}
  - {at: 45.9, kind: hang, subject: aspen, seconds: 5.0}
  - {at: 83.3, kind: clock, seconds: 600.0}
  - {at: 130.3, kind: kill_in_delivery, seconds: 1.0}
  seconds: 334.0
  escalation: 30
  is_shorthand: true
  seed: 233
