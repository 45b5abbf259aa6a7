about: The planted fault of this name breaks the rule paged_once_seen here.
world:
  services:
  - {name: aspen, team: green, every: 3600, within: 10, page_after: 10, remind: 120, retries: 2, has_extra_check: true}
  - {name: beech, team: green, address: 192.0.2.2, every: 3600, within: 10, page_after: 20, remind: 120}
  destinations:
  - {name: green-pager, kind: pagerduty, team: green}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 0.0, kind: error, subject: beech, seconds: 1.1}
  - {at: 1.1, kind: last_gasp, subject: beech, seconds: 67.8}
  - {at: 2.4, kind: kill, subject: az1, seconds: 10000.0}
  - {at: 6.0, kind: error, subject: aspen, seconds: 67.1}
  - {at: 7.0, kind: change, subject: aspen}
  seconds: 64.0
  locations: 2
  escalation: 90
  seed: 83
