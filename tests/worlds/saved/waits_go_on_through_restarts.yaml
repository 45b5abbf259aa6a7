about: Restarts neither postpone nor repeat reminders and the two steps of an escalation.
world:
  services:
  - {name: oak, every: 10, within: 1, remind: 45}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  - {name: leads, team: leads}
  - {name: directors, kind: slack, team: directors}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 190}
  - {at: 45, kind: restart, seconds: 1}
  - {at: 90, kind: kill, seconds: 1}
  - {at: 135, kind: restart, subject: centre, seconds: 1}
  seconds: 240
  teams:
  - name: red
    escalate:
    - [40, leads]
    - [100, directors]
  - {name: leads}
  - {name: directors}
