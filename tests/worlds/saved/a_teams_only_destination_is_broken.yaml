about: The only team's only destination takes no page. The other destinations must hear of that.
world:
  services:
  - {name: alder, every: 10}
  destinations:
  - {name: red-slack, kind: slack}
  - {name: all-webhook, team: all}
  events:
  - {at: 15, kind: '503', subject: red-slack, seconds: 120}
  - {at: 20, kind: error, subject: alder, seconds: 130}
  seconds: 150
  teams:
  - {name: red}
