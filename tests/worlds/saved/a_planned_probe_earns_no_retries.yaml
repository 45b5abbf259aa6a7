about: The planted fault of this name breaks the rule paged_once_seen here.
world:
  services:
  - {name: alder, team: green, address: 192.0.2.4, every: 2, page_after: 10, remind: 120}
  - {name: aspen, every: 30, page_after: 20, writes: true, retries: 3}
  destinations:
  - {name: all-slack, kind: slack, team: all, takes_tickets: false}
  events:
  - {at: 11.5, kind: error, subject: aspen, seconds: 59}
  - {at: 22.6, kind: hang, subject: alder, seconds: 3.2}
  - {at: 29.8, kind: error, subject: alder, seconds: 2.1}
  - {at: 122.3, kind: error, subject: aspen, seconds: 79}
  seconds: 164
  is_shorthand: true
  seed: 5
