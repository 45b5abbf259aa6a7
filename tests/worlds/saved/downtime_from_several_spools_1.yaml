about: Results reach the engine late, from the spools of several locations. An earlier version got the downtime wrong.
trial: healthy-twins
world:
  services:
  - {name: oak, page_after: 45}
  destinations:
  - {name: chat}
  events:
  - {at: 13.4, kind: kill, subject: centre, seconds: 40.0}
  - {at: 17.6, kind: error, subject: oak, seconds: 3.5}
  - {at: 42.1, kind: error, subject: oak, seconds: 21.0}
  seconds: 93.0
  locations: 2
  seed: 1
