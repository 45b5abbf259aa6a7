about: The planted fault of this name breaks the rule paged here.
world:
  services:
  - {name: alder, team: green, page_after: null, remind: 120}
  - {name: aspen, team: green, address: 192.0.2.2, every: 10, within: 5, remind: 60, needs: alder}
  destinations:
  - {name: green-slack, kind: slack, team: green, takes_tickets: false}
  - {name: manager, kind: slack, team: null, takes_tickets: false}
  events:
  - {at: 31.1, kind: error, subject: aspen, seconds: 235.0}
  - {at: 37.6, kind: '503', subject: manager, seconds: 150}
  - {at: 72.0, kind: error, subject: alder, seconds: 172.1}
  seconds: 102
  escalation: 90
  seed: 17
  teams:
  - {name: green, hours: 'sun 00:00-01:30'}
  time_zone: America/New_York
  epoch: 1825567037.0
