about: The engine is off when a silent job's run is due. That excuses this run, but not the next.
world:
  services:
  - {name: oak, every: 30, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: hang, subject: oak, seconds: 190}
  - {at: 20, kind: restart, seconds: 30}
  seconds: 230
