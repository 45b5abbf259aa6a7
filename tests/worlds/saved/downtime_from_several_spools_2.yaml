about: Results reach the engine late, from the spools of several locations. An earlier version got the downtime wrong.
trial: healthy-twins
world:
  services:
  - {name: oak, page_after: 10}
  destinations:
  - {name: chat}
  events:
  - {at: 10.8, kind: error, subject: oak, seconds: 35.0}
  - {at: 73.8, kind: error, subject: oak, seconds: 3.5}
  - {at: 78.8, kind: kill, subject: centre, seconds: 70.0}
  - {at: 98.3, kind: hang, subject: oak, seconds: 21.0}
  seconds: 179.0
  locations: 3
  seed: 31
