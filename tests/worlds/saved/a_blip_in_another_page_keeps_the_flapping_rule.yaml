about: A blip that another service's page had named once ended the flapping rule for its service.
world:
  services:
  - {name: alder, team: blue, address: 192.0.2.4, page_after: 10, remind: 60}
  - {name: aspen, address: 192.0.2.2, remind: 120, needs: alder}
  - {name: beech, team: green, address: 192.0.2.2, page_after: null, remind: 120, needs: aspen}
  - {name: birch, team: green, address: 192.0.2.2, every: 30, within: 10}
  - {name: cedar, team: green, address: 192.0.2.2, every: 60, within: 30}
  - {name: cherry, team: green, address: 192.0.2.2, needs: birch}
  - {name: cypress, team: green, address: 192.0.2.2, every: 10, within: 5, page_after: 10, remind: 120}
  - {name: elm, address: 192.0.2.4, every: 60, within: 30, remind: 120, writes: true}
  destinations:
  - {name: blue-slack, kind: slack, team: blue, group_seconds: 5}
  - {name: green-webhook, team: green, fallback: blue-slack}
  - {name: red-slack, kind: slack, group_seconds: 5}
  - {name: red-alertmanager, kind: alertmanager, fallback: spare}
  - {name: spare, kind: alertmanager, team: null, takes_tickets: false}
  events:
  - {at: 14.9, kind: error, subject: birch, seconds: 15.0}
  - {at: 19.5, kind: error, subject: elm, seconds: 329.3}
  - {at: 35.8, kind: kill_in_delivery, seconds: 1.0}
  - {at: 40.5, kind: resolve, subject: alder}
  - {at: 44.0, kind: error, subject: aspen, seconds: 45.0}
  - {at: 44.0, kind: hang, subject: alder, seconds: 160.1}
  - {at: 44.9, kind: error, subject: birch, seconds: 2.0}
  - {at: 51.9, kind: error, subject: birch, seconds: 6.0}
  - {at: 52.4, kind: silence, subject: aspen, seconds: 90.0}
  - {at: 62.9, kind: error, subject: birch, seconds: 2.0}
  - {at: 67.4, kind: error, subject: birch, seconds: 152.4}
  seconds: 295.0
  seed: 776
