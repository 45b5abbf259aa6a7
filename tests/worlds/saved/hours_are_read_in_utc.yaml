about: The planted fault of this name breaks the rule ticket here.
trial: teams
world:
  services:
  - {name: alder, every: 10}
  - {name: aspen, address: 192.0.2.2, every: 10}
  - {name: beech, team: blue, address: 192.0.2.2, every: 10}
  - {name: birch, team: blue, every: 10}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  - {name: blue-alertmanager, kind: alertmanager, team: blue}
  events:
  - {at: 10, kind: cut, subject: beech, seconds: 300}
  - {at: 20, kind: error, subject: birch, seconds: 140}
  - {at: 40, kind: cut, subject: alder, seconds: 300}
  - {at: 50, kind: error, subject: aspen, seconds: 140}
  - {at: 95, kind: acknowledge, subject: aspen}
  seconds: 144
  locations: 2
  seed: 1
  teams:
  - {name: blue, hours: 'mon 09:00-09:01'}
  - {name: red, hours: 'mon 09:00-09:01'}
  time_zone: Europe/Berlin
  epoch: 1806303470.0
