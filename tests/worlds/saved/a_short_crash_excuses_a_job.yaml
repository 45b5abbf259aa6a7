about: A job stops, and the engine is killed for one second when the run is due. It counts as off since its last snapshot,
  so the run is excused and the page comes a whole period late.
world:
  services:
  - {name: oak, every: 60, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 20, kind: hang, subject: oak, seconds: 200}
  - {at: 62, kind: kill, seconds: 1}
  seconds: 110
