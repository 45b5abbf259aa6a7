about: The planted fault of this name breaks the rule needless_repeated here.
world:
  services:
  - {name: alder, address: 192.0.2.2, every: 60, within: 30, page_after: 45}
  - {name: aspen, address: 192.0.2.2, every: 30, within: 10}
  - {name: beech, address: 192.0.2.2, every: 3600, page_after: null, is_job: true}
  destinations:
  - {name: red-slack, kind: slack, takes_tickets: false}
  events:
  - {at: 41.1, kind: hang, subject: beech, seconds: 361.0}
  - {at: 48.6, kind: error, subject: alder, seconds: 209.9}
  - {at: 51.2, kind: error, subject: aspen, seconds: 68.5}
  - {at: 56.0, kind: kill_in_delivery, seconds: 1}
  seconds: 73
  seed: 9
  teams:
  - {name: red, hours: 'sun 03:00-09:00'}
  time_zone: Europe/Berlin
  epoch: 1806195517.0
