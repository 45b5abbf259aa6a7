about: One of two services is escalated. Its all-clear there must not have the start of the other.
world:
  services:
  - {name: cedar, address: 192.0.2.2, every: 10, within: 5, page_after: 45, remind: 120, writes: true}
  - {name: elm, address: 192.0.2.2, page_after: null, writes: true}
  destinations:
  - {name: red-pagerduty, kind: pagerduty}
  - {name: red-leads, team: red-leads}
  events:
  - {at: 79.6, kind: error, subject: cedar, seconds: 45}
  - {at: 85.4, kind: hang, subject: elm, seconds: 68.5}
  - {at: 154.6, kind: error, subject: cedar, seconds: 20}
  seconds: 185
  seed: 328
  teams:
  - name: red
    escalate:
    - [15, red-leads]
    hours: sat 09:00-18:00
  - {name: red-leads}
  time_zone: Asia/Tokyo
  epoch: 1795823845.0
