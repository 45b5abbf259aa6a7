about: A job stops, and the clock is set back. Its page must not come ten minutes late.
world:
  services:
  - {name: oak, every: 60, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 20, kind: hang, subject: oak, seconds: 200}
  - {at: 30, kind: clock, seconds: 600}
  seconds: 130
