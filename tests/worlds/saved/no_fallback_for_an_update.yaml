about: The planted fault of this name breaks the rule fallback here.
world:
  services:
  - {name: alder, every: 60, within: 30, page_after: null}
  - {name: aspen, address: 192.0.2.2, remind: 60}
  destinations:
  - {name: red-slack, kind: slack, takes_tickets: false, fallback: spare}
  - {name: spare, kind: pagerduty, team: null, takes_tickets: false}
  events:
  - {at: 14.4, kind: error, subject: aspen, seconds: 17}
  - {at: 18.8, kind: '503', subject: spare, seconds: 10}
  - {at: 43.9, kind: acknowledge, subject: aspen}
  - {at: 65.9, kind: '429', subject: red-slack, seconds: 102}
  - {at: 66.9, kind: error, subject: aspen, seconds: 159.5}
  seconds: 112
  seed: 200
  teams:
  - {name: red}
  time_zone: America/New_York
  epoch: 1825567114.0
