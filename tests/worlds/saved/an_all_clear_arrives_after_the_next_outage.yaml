about: A service recovers and fails again while the engine is away. The late all-clear must not be the last word.
world:
  services:
  - {name: aspen, team: blue, address: 192.0.2.2, every: 10, within: 5, page_after: 10}
  - {name: beech, every: 30, within: 10, remind: 60, needs: aspen}
  destinations:
  - {name: blue-webhook, team: blue}
  - {name: red-alertmanager, kind: alertmanager, group_interval: 10}
  events:
  - {at: 61.3, kind: error, subject: aspen, seconds: 35}
  - {at: 72.6, kind: error, subject: beech, seconds: 45}
  - {at: 91.3, kind: kill, seconds: 100}
  - {at: 154.8, kind: error, subject: aspen, seconds: 270.6}
  seconds: 253
  seed: 1124
