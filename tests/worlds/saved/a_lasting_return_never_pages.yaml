about: The planted fault of this name breaks the rule stays_down here.
world:
  services:
  - {name: alder, address: 192.0.2.3, every: 60, within: 30, page_after: 45}
  - {name: aspen, page_after: 45}
  - {name: beech, team: blue, address: 192.0.2.2, every: 30, page_after: null, remind: 120, is_job: true}
  - {name: birch, address: 192.0.2.4, every: 10, within: 5, needs: alder}
  - {name: cypress, team: green, address: 192.0.2.2, every: 10, within: 5, page_after: 45, remind: 120}
  - {name: maple, team: blue, address: 192.0.2.2, every: 300, within: 10, page_after: 10, remind: 60, needs: alder}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, takes_tickets: false}
  - {name: all-webhook, team: all}
  events:
  - {at: 38.9, kind: hang, subject: beech, seconds: 141.7}
  - {at: 70.2, kind: error, subject: birch, seconds: 28}
  - {at: 123.1, kind: error, subject: maple, seconds: 399.3}
  - {at: 140.5, kind: stall, subject: red-pagerduty, seconds: 68}
  - {at: 141.5, kind: error, subject: birch, seconds: 263.9}
  seconds: 295
  locations: 3
  seed: 11
