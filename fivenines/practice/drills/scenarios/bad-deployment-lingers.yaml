name: bad-deployment-lingers
about: One router's new version fails a fifth of its writes for five minutes. The version pages; a busy table that suffers from it does not page again.
faults:
  - {at: 5s, for: 300s, kind: version, router: az3-router-1, version: 9.9.9-bad, operation: write, probability: 0.2}
  - {at: 180s, for: 150s, kind: load, table: orders, key: busy, rate: 20}
expect:
  incident: {scope: {version: 9.9.9-bad}, scope_or: [{router: az3-router-1}], operations: [write], side: both, severity: page, within: 180s}
  pages_at_most: 1
  clears_after: 300s
  clears_within: 380s
