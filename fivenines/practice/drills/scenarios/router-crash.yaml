name: router-crash
about: One router dies; its address is still in the DNS, and refuses connections.
faults:
  - {at: 5s, for: 25s, kind: crash, router: az2-router-1}
expect:
  incident: {scope: {router: az2-router-1}, operations: [read, write], side: both, severity: page, within: 10s}
  pages_at_most: 1
  clears_within: 75s
