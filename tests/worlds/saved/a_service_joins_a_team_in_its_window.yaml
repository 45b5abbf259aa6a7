about: A reload moves a failing service into a team with an excluded window. Only later downtime is excluded.
world:
  services:
  - {name: oak, team: blue}
  - {name: elm}
  destinations:
  - {name: chat, team: all}
  events:
  - {at: 5, kind: maintenance, subject: elm, seconds: 90, covers_team: true, is_excluded: true}
  - {at: 10, kind: error, subject: oak, seconds: 120}
  - {at: 50, kind: move, subject: oak, team: red}
  teams: [{name: red}, {name: blue}]
  seconds: 150
