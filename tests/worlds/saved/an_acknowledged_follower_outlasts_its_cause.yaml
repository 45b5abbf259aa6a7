about: A cause and its follower are acknowledged, and only the cause recovers. The follower's page is a new one, so it
  escalates.
world:
  services:
  - {name: oak, every: 10, within: 1}
  - {name: pine, address: 192.0.2.2, every: 10, within: 1, remind: 60, needs: oak}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 70}
  - {at: 30, kind: error, subject: pine, seconds: 230}
  - {at: 55, kind: acknowledge, subject: pine}
  seconds: 300
  escalation: 60
