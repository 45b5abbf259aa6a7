about: A rare check returns within a minute of its outage. The second location has spent its requests for that minute, so
  the quorum takes a few seconds longer.
world:
  services:
  - {name: beech, team: green, every: 300, within: 10, remind: 120}
  destinations:
  - {name: green-alertmanager, kind: alertmanager, team: green, takes_tickets: false}
  events:
  - {at: 18.5, kind: error, subject: beech, seconds: 160.0}
  - {at: 193.5, kind: error, subject: beech, seconds: 45.0}
  seconds: 227.0
  locations: 2
  seed: 7400
