about: What a location saw healthy stays so after its death.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 20.0, kind: cut, subject: oak, seconds: 80.0}
  - {at: 60.0, kind: kill, subject: az2, seconds: 100.0}
  seconds: 120.0
  locations: 2
