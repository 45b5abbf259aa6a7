about: The planted fault of this name breaks the rule needless_reminder here.
world:
  services:
  - {name: oak, remind: 30}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 120}
  seconds: 100
