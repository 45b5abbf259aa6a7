about: One job is late within its grace. The others report a failure, get stuck or stop, and are reminded of and escalated
  until they work again.
world:
  services:
  - {name: oak, every: 30, is_job: true}
  - {name: elm, every: 30, remind: 45, is_job: true}
  - {name: fir, every: 60, is_job: true, run_seconds: 2}
  - {name: yew, every: 30, remind: null, is_job: true}
  destinations:
  - {name: chat}
  - {name: pager, kind: pagerduty}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 15, kind: error, subject: elm, seconds: 110}
  - {at: 20, kind: stuck, subject: fir, seconds: 90}
  - {at: 30, kind: hang, subject: oak, seconds: 8}
  - {at: 70, kind: hang, subject: yew, seconds: 100}
  seconds: 210
  escalation: 30
