about: Reloads of other services once changed what a destination got.
trial: twins
world:
  services:
  - {name: juniper, address: 192.0.2.99, every: 30}
  - {name: alder, address: 192.0.2.2, page_after: 45, remind: 60}
  - {name: aspen, every: 10, within: 5, page_after: null}
  - {name: beech, address: 192.0.2.3, every: 60, within: 30, needs: alder}
  - {name: birch, address: 192.0.2.3, page_after: null, remind: 120}
  - {name: cedar, address: 192.0.2.3, every: 30, within: 10, page_after: null, remind: 120}
  - {name: cherry, address: 192.0.2.3, every: 30, within: 10, page_after: null, remind: 120}
  - {name: sycamore, address: 192.0.2.99, every: 60}
  destinations:
  - {name: red-alertmanager, kind: alertmanager}
  - {name: red-pagerduty, kind: pagerduty}
  events:
  - {at: 29.1, kind: error, subject: alder, seconds: 87.5}
  - {at: 29.1, kind: hang, subject: aspen, seconds: 79.5}
  - {at: 34.8, kind: error, subject: cedar, seconds: 96.6}
  - {at: 36.3, kind: hang, subject: cherry, seconds: 260.0}
  - {at: 42.8, kind: error, subject: beech, seconds: 98.8}
  - {at: 45.0, kind: silence, subject: aspen, seconds: 3600.0}
  - {at: 47.0, kind: hang, subject: birch, seconds: 69.4}
  - {at: 117.7, kind: remove, subject: sycamore}
  - {at: 132.7, kind: add, subject: juniper}
  - {at: 147.7, kind: change, subject: juniper}
  - {at: 162.7, kind: change, subject: juniper}
  - {at: 177.7, kind: change, subject: juniper}
  - {at: 192.7, kind: change, subject: juniper}
  - {at: 207.7, kind: change, subject: juniper}
  - {at: 222.7, kind: change, subject: juniper}
  seconds: 271.0
  locations: 3
  is_shorthand: true
  seed: 98
