about: A follower has had an update, and a later page lists it. The wait for an escalation begins with that page.
world:
  services:
  - {name: birch, address: 192.0.2.6, every: 60, page_after: 10, is_job: true}
  - {name: holly, team: green, address: 192.0.2.5, every: 10, within: 5, page_after: 45, remind: 60}
  - {name: larch, address: 192.0.2.7, every: 60, within: 30, page_after: null, needs: birch}
  - {name: oak, team: green, address: 192.0.2.3, page_after: 45, remind: 120}
  destinations:
  - {name: all-slack, kind: slack, team: all}
  - {name: manager, kind: slack, team: null, takes_tickets: false}
  events:
  - {at: 41.7, kind: error, subject: oak, seconds: 117.9}
  - {at: 41.7, kind: hang, subject: holly, seconds: 204.5}
  - {at: 49.5, kind: error, subject: larch, seconds: 112.4}
  - {at: 50.4, kind: error, subject: birch, seconds: 154.6}
  - {at: 93.2, kind: silence, subject: oak, seconds: 3600}
  seconds: 164
  escalation: 90
  seed: 98256
