about: A page for another service lists a follower whose cause has just recovered. Twelve seconds later the follower outlasts
  that cause, and the same page comes again.
world:
  services:
  - {name: beech, every: 20, within: 20, page_after: 45, remind: 120}
  - {name: birch, page_after: null, remind: 120}
  - {name: cypress, needs: birch}
  destinations:
  - {name: red-pagerduty, kind: pagerduty, takes_tickets: false}
  events:
  - {at: 21.8, kind: hang, subject: beech, seconds: 153.7}
  - {at: 27.0, kind: error, subject: birch, seconds: 57.5}
  - {at: 41.0, kind: acknowledge, subject: birch}
  - {at: 49.0, kind: error, subject: cypress, seconds: 125.4}
  seconds: 125.0
  locations: 2
  seed: 7326
