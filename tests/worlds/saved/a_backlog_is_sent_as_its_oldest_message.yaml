about: The planted fault of this name breaks the rule all_clear here.
world:
  services:
  - {name: poplar, address: 192.0.2.2, every: 30}
  - {name: alder, team: green, every: 30, within: 10, page_after: null, remind: 120}
  - {name: aspen, address: 192.0.2.2, every: 30, within: 10, page_after: 45, needs: alder}
  - {name: beech, team: green, every: 60, within: 30, remind: 120}
  - {name: birch, address: 192.0.2.2, every: 10, within: 5, page_after: 10, remind: 60}
  - {name: walnut, team: green, address: 192.0.2.99, every: 30}
  - {name: cedar, address: 192.0.2.3, within: 20, page_after: 20}
  - {name: cherry, address: 192.0.2.3, every: 3600, within: 20, page_after: 10, remind: 120, is_job: true, run_seconds: 7}
  destinations:
  - {name: red-slack, kind: slack, takes_tickets: false}
  - {name: all-alertmanager, kind: alertmanager, team: all}
  events:
  - {at: 14.4, kind: stuck, subject: cherry, seconds: 80.7}
  - {at: 17.8, kind: change, subject: cherry, seconds: 1}
  - {at: 26.8, kind: hang, subject: cedar, seconds: 101.9}
  - {at: 37.8, kind: error, subject: beech, seconds: 175.0}
  - {at: 68.9, kind: error, subject: birch, seconds: 168.6}
  - {at: 78.0, kind: stall, subject: all-alertmanager, seconds: 150}
  - {at: 101.1, kind: '503', subject: red-slack, seconds: 150}
  - {at: 116.0, kind: error, subject: aspen, seconds: 184.8}
  - {at: 129.7, kind: remove, subject: walnut}
  - {at: 144.7, kind: add, subject: poplar}
  - {at: 159.7, kind: change, subject: poplar}
  - {at: 174.7, kind: change, subject: poplar}
  - {at: 181.0, kind: silence_button, subject: beech, seconds: 3600}
  - {at: 189.7, kind: change, subject: poplar}
  - {at: 204.7, kind: change, subject: poplar}
  - {at: 219.7, kind: change, subject: poplar}
  - {at: 234.7, kind: change, subject: poplar}
  seconds: 325
  locations: 3
  is_shorthand: true
  seed: 129
  teams:
  - {name: red, hours: 'tue-sun 08:00-18:00'}
  time_zone: Europe/Berlin
  epoch: 1806303525.0
