about: The clock is set forward in an outage. Watched time ends with the canary's last report before the step.
world:
  services:
  - {name: aspen, team: blue, every: 20, within: 20, page_after: 45, remind: 60, retries: 0}
  destinations:
  - {name: blue-slack, kind: slack, team: blue, group_seconds: 30}
  events:
  - {at: 8.5, kind: error, subject: aspen, seconds: 112.4}
  - {at: 67.9, kind: clock_ahead, seconds: 600.0}
  seconds: 688.0
  seed: 7083
