name: bad-deployment
about: One of six routers gets a version that fails half of all requests; the page names the router, or the version that only it runs.
faults:
  - {at: 5s, for: 25s, kind: version, router: az3-router-1, version: 9.9.9-bad, probability: 0.5}
expect:
  incident: {scope: {version: 9.9.9-bad}, scope_or: [{router: az3-router-1}], operations: [read, write], side: both, severity: page, within: 15s}
  pages_at_most: 1
  clears_after: 25s
  clears_within: 75s
