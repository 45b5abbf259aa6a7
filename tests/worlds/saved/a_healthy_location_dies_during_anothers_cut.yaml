about: What a location saw healthy stays so after its death.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 20, kind: cut, subject: oak, seconds: 80}
  - {at: 60, kind: kill, subject: az2, seconds: 100}
  seconds: 120
  locations: 2
