about: The planted fault of this name breaks the rule paged_after_restore here.
world:
  services:
  - {name: alder, address: 192.0.2.3}
  - {name: aspen, team: blue, address: 192.0.2.2, every: 60, within: 30, page_after: null, needs: alder, is_job: true}
  - {name: birch, team: blue, address: 192.0.2.2, every: 30, within: 10, page_after: 45, needs: alder}
  - {name: cherry, team: green, address: 192.0.2.4, every: 30, page_after: 10, needs: alder, is_job: true}
  - {name: cypress, team: blue, address: 192.0.2.4, page_after: 45, remind: 120}
  destinations:
  - {name: blue-slack, kind: slack, team: blue}
  - {name: green-slack, kind: slack, team: green, takes_tickets: false, group_seconds: 5}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 29.3, kind: error, subject: cypress, seconds: 69}
  - {at: 55.4, kind: silence_button, subject: cherry, seconds: 90}
  - {at: 62.8, kind: hang, subject: alder, seconds: 130.9}
  - {at: 64.1, kind: hang, subject: birch, seconds: 101.1}
  - {at: 64.9, kind: hang, subject: cherry, seconds: 81.2}
  - {at: 65.0, kind: hang, subject: aspen, seconds: 195.4}
  - {at: 79.1, kind: acknowledge, subject: alder}
  - {at: 88.3, kind: acknowledge, subject: cypress}
  - {at: 93.3, kind: backup}
  - {at: 96.3, kind: restore, seconds: 3}
  - {at: 98.3, kind: error, subject: cypress, seconds: 72.2}
  - {at: 107.9, kind: silence, subject: birch, seconds: 90}
  seconds: 133
  locations: 3
  is_shorthand: true
  seed: 130
