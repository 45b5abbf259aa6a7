about: The planted fault of this name breaks the rule paged_after_silence here.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 100}
  - {at: 30, kind: silence, subject: oak, seconds: 30}
  seconds: 90
