about: An outage spreads to a second check, and another service joins it. Reminders and the escalation still count from the
  page.
world:
  services:
  - {name: oak, every: 10, within: 1, remind: 100, has_extra_check: true}
  - {name: elm, address: 192.0.2.2, every: 10, within: 1, needs: oak}
  destinations:
  - {name: chat}
  - {name: manager, team: null, takes_tickets: false}
  events:
  - {at: 10, kind: error, subject: oak, seconds: 30, spares_extra_check: true}
  - {at: 40, kind: error, subject: oak, seconds: 120}
  - {at: 78, kind: error, subject: elm, seconds: 82}
  seconds: 200
  escalation: 90
