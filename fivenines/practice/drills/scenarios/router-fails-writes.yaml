name: router-fails-writes
about: One router answers every write with 500 and every read correctly.
faults:
  - {at: 5s, for: 25s, kind: error, router: az1-router-2, status: 500, operation: write}
expect:
  incident: {scope: {router: az1-router-2}, operations: [write], side: both, severity: page, within: 15s}
  pages_at_most: 1
  clears_after: 25s
  clears_within: 75s
