about: One job fails in its window and works again before the end. Another is still silent afterwards, and pages again once
  it was resolved by hand.
world:
  services:
  - {name: oak, every: 30, is_job: true}
  - {name: elm, every: 30, is_job: true}
  destinations:
  - {name: chat}
  events:
  - {at: 5, kind: maintenance, subject: oak, seconds: 90, covers_team: true}
  - {at: 15, kind: error, subject: oak, seconds: 50}
  - {at: 15, kind: hang, subject: elm, seconds: 220}
  - {at: 160, kind: resolve, subject: elm}
  seconds: 260
