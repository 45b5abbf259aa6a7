about: A service returns twice. The page for the second return is not dated from the first.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 30}
  - {at: 80, kind: error, subject: oak, seconds: 30}
  - {at: 170, kind: error, subject: oak, seconds: 160}
  seconds: 320
