name: bad-deployment-busy-tables
about: One router's new version fails a fifth of its writes, which two busy tables feel first. The only page names the version.
faults:
  # The loads take the routers in turn. At equal rates, each table would use only every second router.
  - {at: 0s, for: 130s, kind: load, table: orders, key: busy, rate: 15}
  - {at: 0s, for: 130s, kind: load, table: sessions, key: busy, rate: 19}
  - {at: 5s, for: 120s, kind: version, router: az3-router-1, version: 9.9.9-bad, operation: write, probability: 0.2}
expect:
  incident: {scope: {version: 9.9.9-bad}, scope_or: [{router: az3-router-1}], operations: [write], side: both, severity: page, within: 120s}
  pages_at_most: 1
  clears_after: 120s
  clears_within: 210s
