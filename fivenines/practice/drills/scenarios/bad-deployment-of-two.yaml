name: bad-deployment-of-two
about: Routers of two zones get a version that fails every write; only the version explains both.
faults:
  - {at: 5s, for: 25s, kind: version, router: az1-router-1, version: 9.9.9-bad, operation: write}
  - {at: 5s, for: 25s, kind: version, router: az3-router-1, version: 9.9.9-bad, operation: write}
expect:
  incident: {scope: {version: 9.9.9-bad}, operations: [write], side: both, severity: page, within: 15s}
  pages_at_most: 1
  clears_within: 75s
