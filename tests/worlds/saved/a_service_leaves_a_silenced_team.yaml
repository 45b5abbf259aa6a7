about: A reload moves a failing service out of a silenced team, so it pages.
world:
  services:
  - {name: oak}
  - {name: elm}
  destinations:
  - {name: chat, team: all}
  events:
  - {at: 5, kind: silence, subject: elm, seconds: 200, covers_team: true}
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 50, kind: move, subject: oak, team: blue}
  teams: [{name: red}, {name: blue}]
  seconds: 150
