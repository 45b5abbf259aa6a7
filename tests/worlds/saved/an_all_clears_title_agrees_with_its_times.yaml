about: A total outage follows partial failures. The all-clear must give one length for it.
world:
  services:
  - {name: alder, team: green, every: 2, page_after: null, remind: 60, writes: true}
  destinations:
  - {name: green-slack, kind: slack, team: green, takes_tickets: false, group_seconds: 5}
  events:
  - {at: 15.3, kind: error, subject: alder, seconds: 2}
  - {at: 19.3, kind: error, subject: alder, seconds: 6}
  - {at: 78.3, kind: error, subject: alder, seconds: 15}
  seconds: 173
  seed: 594
