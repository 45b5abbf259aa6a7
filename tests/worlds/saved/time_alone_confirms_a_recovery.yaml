about: The planted fault of this name breaks the rule unproven_recovery here.
world:
  services:
  - {name: aspen, every: 60, within: 30}
  - {name: beech, address: 192.0.2.2, every: 10, within: 5}
  - {name: birch, every: 3600, within: 30, is_job: true}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  - {name: directors, team: directors}
  events:
  - {at: 11.5, kind: hang, subject: aspen, seconds: 2.1}
  - {at: 42.1, kind: error, subject: beech, seconds: 158.5}
  - {at: 42.1, kind: error, subject: birch, seconds: 404.9}
  - {at: 67.1, kind: silence, subject: birch, seconds: 30}
  - {at: 82.1, kind: error, subject: aspen, seconds: 270.6}
  - {at: 89.1, kind: acknowledge, subject: aspen}
  - {at: 116.4, kind: acknowledge, subject: beech}
  seconds: 224
  locations: 2
  seed: 6
  teams:
  - name: red
    escalate:
    - [65, directors]
    hours: mon 09:00-09:01
  - {name: directors, hours: 'mon-fri 06:00-09:00'}
  time_zone: Pacific/Auckland
  epoch: 1795377500.0
