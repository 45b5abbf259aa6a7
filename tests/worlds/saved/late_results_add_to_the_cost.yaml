about: Results that a restart has delayed show more downtime. The all-clear's cost includes it, as uptime does.
world:
  services:
  - {name: aspen, team: blue, address: 192.0.2.3, every: 10, within: 5, page_after: null, writes: true, retries: 0}
  destinations:
  - {name: blue-webhook, team: blue}
  events:
  - {at: 5.4, kind: error, subject: aspen, seconds: 143.8}
  - {at: 5.4, kind: restart, subject: centre, seconds: 12, cue: aspen, delay: 0.1}
  seconds: 169
  locations: 2
  seed: 1254
