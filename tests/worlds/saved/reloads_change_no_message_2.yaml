about: Reloads of other services once changed what a destination got.
trial: twins
world:
  services:
  - {name: alder, address: 192.0.2.3, every: 60, within: 30, writes: true}
  - {name: aspen, team: green, address: 192.0.2.3, within: 20, page_after: 20, remind: 120}
  - {name: beech, team: green, address: 192.0.2.4, every: 60, within: 30, remind: 60, needs: alder}
  - {name: birch, every: 60, within: 30, retries: 0}
  - {name: cedar, team: green, address: 192.0.2.2, every: 60, within: 30, needs: alder}
  - {name: cherry, address: 192.0.2.4, every: 30, within: 10, page_after: 10, remind: 120}
  - {name: juniper, address: 192.0.2.3, every: 60}
  - {name: sycamore, address: 192.0.2.3, every: 60}
  - {name: cypress, address: 192.0.2.3, every: 60, within: 30, page_after: null, needs: cedar}
  - {name: elm, address: 192.0.2.3, every: 60, within: 20, writes: true}
  destinations:
  - {name: green-slack, kind: slack, team: green, group_seconds: 30}
  - {name: green-pagerduty, kind: pagerduty, team: green, fallback: green-slack}
  - {name: red-slack, kind: slack, group_seconds: 5}
  - {name: red-alertmanager, kind: alertmanager, fallback: spare}
  - {name: all-alertmanager, kind: alertmanager, team: all, fallback: spare}
  - {name: spare, kind: pagerduty, team: null, takes_tickets: false}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 21.5, kind: cut, subject: aspen, seconds: 88.5}
  - {at: 21.9, kind: busy, subject: elm, seconds: 146.7}
  - {at: 54.1, kind: cut, subject: cedar, seconds: 141.4}
  - {at: 115.0, kind: cut, subject: aspen, seconds: 94.5, location: az2}
  - {at: 195.5, kind: error, subject: cedar, seconds: 148.8}
  - {at: 196.7, kind: remove, subject: sycamore}
  - {at: 201.7, kind: add, subject: juniper}
  seconds: 309.0
  locations: 3
  escalation: 90
  seed: 112
