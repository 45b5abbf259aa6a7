name: clock-skew-router
about: The clock of one router jumps by 20 minutes; it refuses good signatures with 400, and counts them as its customers' faults.
faults:
  - {at: 5s, for: 25s, kind: skew, router: az2-router-2, seconds: 1200}
expect:
  incident: {scope: {router: az2-router-2}, operations: [read, write], severity: page, within: 10s}
  pages_at_most: 1
  clears_after: 25s
  clears_within: 75s
