about: A page is late because the engine was away. Its refresh must not bring an older text.
world:
  services:
  - {name: cedar, address: 192.0.2.3, every: 10, page_after: 10, remind: 45}
  destinations:
  - {name: red-alertmanager, kind: alertmanager, takes_tickets: false, group_interval: 10}
  events:
  - {at: 22.6, kind: kill, seconds: 75}
  - {at: 57.8, kind: error, subject: cedar, seconds: 102.5}
  seconds: 182
  seed: 120
