about: The planted fault of this name breaks the rule needless_not_theirs here.
trial: teams
world:
  services:
  - {name: alder, every: 10}
  - {name: aspen, address: 192.0.2.3, every: 10}
  - {name: beech, team: blue, every: 10}
  - {name: birch, team: blue, address: 192.0.2.2, every: 10}
  destinations:
  - {name: red-slack, kind: slack}
  - {name: blue-webhook, team: blue}
  - {name: blue-leads, kind: slack, team: blue-leads}
  events:
  - {at: 10, kind: cut, subject: alder, seconds: 300}
  - {at: 10, kind: cut, subject: beech, seconds: 300}
  - {at: 20, kind: error, subject: aspen, seconds: 60}
  - {at: 50, kind: error, subject: birch, seconds: 60}
  seconds: 53
  locations: 2
  teams:
  - name: blue
    escalate:
    - [15, blue-leads]
    hours: tue-sun 08:00-18:00
  - {name: red, hours: 'tue-sun 08:00-18:00'}
  - {name: blue-leads, hours: 'mon-fri 06:00-09:00'}
  time_zone: Pacific/Auckland
  epoch: 1795377488.0
