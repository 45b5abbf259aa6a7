about: A page names a service just before it fires. It is then silenced, and still gets its all-clear after a restart.
trial: shared
world:
  services:
  - {name: aspen, every: 10}
  - {name: ash, every: 10}
  destinations:
  - {name: red-webhook}
  events:
  - {at: 14, kind: error, subject: ash, seconds: 90}
  - {at: 14, kind: error, subject: aspen, seconds: 90}
  - {at: 57, kind: silence, subject: ash, seconds: 3600}
  - {at: 104, kind: restart, seconds: 1}
  seconds: 171
  seed: 26
  teams:
  - {name: red, hours: 'mon-fri 06:00-09:00'}
  time_zone: Pacific/Auckland
  epoch: 1795377454.0
