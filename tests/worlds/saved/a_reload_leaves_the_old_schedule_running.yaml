about: The planted fault of this name breaks the rule twin_probes here.
trial: twins
world:
  services:
  - {name: alder, address: 192.0.2.2, every: 10, within: 5, page_after: 10, remind: 120, writes: true, retries: 0}
  - {name: sycamore, address: 192.0.2.99, every: 10}
  - {name: beech, address: 192.0.2.2, every: 1, within: 1, needs: alder}
  destinations:
  - {name: red-alertmanager, kind: alertmanager, takes_tickets: false}
  events:
  - {at: 30.9, kind: error, subject: alder, seconds: 253.6}
  - {at: 31.7, kind: remove, subject: sycamore}
  seconds: 42
  locations: 3
  seed: 1
  teams:
  - {name: red, hours: 'mon-fri 06:00-09:00'}
  time_zone: Europe/Berlin
  epoch: 1806303506.0
