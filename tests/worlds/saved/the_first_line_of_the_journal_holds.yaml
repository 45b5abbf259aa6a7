about: The planted fault of this name breaks the rule retry_after here.
world:
  services:
  - {name: alder, every: 60, within: 10, page_after: 45, remind: 120, writes: true}
  - {name: beech, team: green, every: 20, within: 20, page_after: 20, remind: 60}
  destinations:
  - {name: green-pagerduty, kind: pagerduty, team: green}
  - {name: red-webhook, takes_tickets: false}
  events:
  - {at: 16.3, kind: busy, subject: beech, seconds: 136.3}
  - {at: 22.6, kind: error, subject: alder, seconds: 181.1}
  - {at: 22.6, kind: restart, subject: centre, seconds: 3, cue: alder, delay: 2}
  seconds: 98
  seed: 8
  teams:
  - {name: green, hours: 'mon-fri 09:00-18:00'}
  - {name: red, hours: 'tue-sun 08:00-18:00'}
  time_zone: Europe/Berlin
  epoch: 1806303521.0
