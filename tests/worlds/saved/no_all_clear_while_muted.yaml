about: The planted fault of this name breaks the rule all_clear here.
world:
  services:
  - {name: alder, address: 192.0.2.2, every: 10, within: 5, remind: 120}
  destinations:
  - {name: red-alertmanager, kind: alertmanager, takes_tickets: false}
  - {name: manager, kind: pagerduty, team: null, takes_tickets: false}
  events:
  - {at: 74.4, kind: error, subject: alder, seconds: 28}
  - {at: 100.9, kind: silence_button, subject: alder, seconds: 3600}
  - {at: 150.0, kind: hang, subject: alder, seconds: 208.7}
  seconds: 154
  escalation: 30
  is_shorthand: true
  seed: 2
  teams:
  - {name: red, hours: 'mon-fri 06:00-09:00'}
  time_zone: Europe/Berlin
  epoch: 1806303448.0
