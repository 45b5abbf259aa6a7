about: One location cannot reach a service, and dies. When the other location fails, the dead one's old failures make a partial
  failure. They count as downtime, and delay the all-clear.
world:
  services:
  - {name: beech, team: green, address: 192.0.2.2, every: 30, within: 10, page_after: 10, remind: 120, has_extra_check: true}
  destinations:
  - {name: green-webhook, team: green}
  - {name: manager, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 29.9, kind: cut, subject: beech, seconds: 78.7}
  - {at: 101.8, kind: kill, subject: az1, seconds: 10000.0}
  - {at: 113.5, kind: cut, subject: beech, seconds: 73.3, spares_extra_check: true, location: az2}
  seconds: 258.0
  locations: 2
  escalation: 30
  seed: 7381
  teams:
  - {name: green, hours: 'mon-fri 09:00-18:00'}
  time_zone: Pacific/Auckland
  epoch: 1795377478.0
