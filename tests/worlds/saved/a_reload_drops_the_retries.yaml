about: The planted fault of this name breaks the rule twin_probes here.
trial: twins
world:
  services:
  - {name: aspen, team: green, address: 192.0.2.4, every: 60, within: 30, remind: 120}
  - {name: birch, team: green, address: 192.0.2.4, every: 10, within: 5, page_after: 10}
  - {name: cedar, team: green, address: 192.0.2.4, every: 2}
  - {name: sycamore, team: green, address: 192.0.2.99, every: 30}
  - {name: cypress, address: 192.0.2.3, every: 60, within: 10, page_after: null, remind: 60, is_job: true}
  - {name: juniper, address: 192.0.2.99, every: 60}
  destinations:
  - {name: green-alertmanager, kind: alertmanager, team: green}
  - {name: red-webhook, takes_tickets: false, fallback: green-alertmanager}
  events:
  - {at: 10.5, kind: silence, subject: cedar, seconds: 90}
  - {at: 13.0, kind: error, subject: cedar, seconds: 14}
  - {at: 29.2, kind: hang, subject: cypress, seconds: 82.2}
  - {at: 29.6, kind: error, subject: birch, seconds: 95.0}
  - {at: 62.3, kind: hang, subject: cedar, seconds: 189.2}
  - {at: 100.7, kind: remove, subject: sycamore}
  - {at: 105.7, kind: add, subject: juniper}
  seconds: 112
  seed: 3
  teams:
  - {name: green, hours: 'mon-fri 09:00-18:00'}
  - {name: red, hours: 'mon-fri 06:00-09:00'}
  time_zone: Pacific/Auckland
  epoch: 1795377442.0
