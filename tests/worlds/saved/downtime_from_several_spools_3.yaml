about: Results reach the engine late, from the spools of several locations. An earlier version got the downtime wrong.
trial: healthy-twins
world:
  services:
  - {name: oak, every: 2}
  destinations:
  - {name: chat}
  events:
  - {at: 15.9, kind: hang, subject: oak, seconds: 20.0}
  - {at: 31.6, kind: restart, subject: centre, seconds: 70.0}
  - {at: 47.9, kind: hang, subject: oak, seconds: 12.0}
  - {at: 71.9, kind: cut, subject: oak, seconds: 2.0}
  - {at: 75.9, kind: error, subject: oak, seconds: 12.0}
  seconds: 132.0
  locations: 2
  seed: 92
