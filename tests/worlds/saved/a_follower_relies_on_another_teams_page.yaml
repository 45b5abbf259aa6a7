about: The planted fault of this name breaks the rule paged here.
world:
  services:
  - {name: alder, team: green, every: 30, within: 10, remind: 120}
  - {name: aspen, address: 192.0.2.2, remind: 60, needs: alder}
  - {name: beech, team: green, page_after: 10, remind: 120, needs: aspen}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green}
  - {name: red-alertmanager, kind: alertmanager, takes_tickets: false}
  events:
  - {at: 45.9, kind: stall, subject: red-alertmanager, seconds: 43.1}
  - {at: 46.9, kind: hang, subject: aspen, seconds: 58.6}
  - {at: 62.4, kind: acknowledge_in_pager, subject: aspen}
  - {at: 70.4, kind: error, subject: beech, seconds: 286.4}
  - {at: 87.0, kind: clock, seconds: 600}
  seconds: 128
  is_shorthand: true
  seed: 28
