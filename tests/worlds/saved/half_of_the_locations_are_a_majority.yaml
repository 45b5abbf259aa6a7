about: The planted fault of this name breaks the rule needless_blip here.
world:
  services:
  - {name: aspen, team: green, every: 30, within: 10, retries: 2}
  destinations:
  - {name: green-alertmanager, kind: alertmanager, team: green}
  - {name: manager, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 18.6, kind: cut, subject: aspen, seconds: 80.3}
  - {at: 51.5, kind: kill, subject: az2, seconds: 10000.0}
  seconds: 78
  locations: 3
  escalation: 30
  is_shorthand: true
  seed: 4
  teams:
  - {name: green, hours: 'mon-fri 09:00-18:00'}
  time_zone: Europe/Berlin
  epoch: 1806303496.0
