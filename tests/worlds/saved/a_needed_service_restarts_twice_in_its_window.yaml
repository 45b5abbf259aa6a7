about: A service restarts twice in its window, and one that needs it fails throughout. Nobody is paged.
world:
  services:
  - {name: oak, within: 1}
  - {name: elm, address: 192.0.2.2, within: 1, page_after: 45, needs: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 250}
  - {at: 15, kind: error, subject: oak, seconds: 60}
  - {at: 16, kind: error, subject: elm, seconds: 170}
  - {at: 100, kind: error, subject: oak, seconds: 85}
  seconds: 220
