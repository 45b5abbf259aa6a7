about: The planted fault of this name breaks the rule paged here.
world:
  services:
  - {name: oak}
  destinations:
  - {name: chat}
  events:
  - {at: 10, kind: maintenance, subject: oak, seconds: 30, notice: 5, repeat: daily, days_ago: 3}
  - {at: 15, kind: error, subject: oak, seconds: 80}
  seconds: 80
