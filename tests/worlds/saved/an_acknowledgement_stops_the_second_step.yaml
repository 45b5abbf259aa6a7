about: Somebody acknowledges after the first escalation. That holds through a crash and a silence, so nothing further wakes
  anybody.
world:
  services:
  - {name: oak, every: 10, within: 1, remind: 45}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  - {name: leads, team: leads}
  - {name: directors, kind: slack, team: directors}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 180}
  - {at: 60, kind: acknowledge, subject: oak}
  - {at: 80, kind: kill, seconds: 1}
  - {at: 110, kind: silence, subject: oak, seconds: 20}
  seconds: 230
  teams:
  - name: red
    escalate:
    - [30, leads]
    - [70, directors]
  - {name: leads}
  - {name: directors}
