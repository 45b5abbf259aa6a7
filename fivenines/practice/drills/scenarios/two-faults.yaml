name: two-faults
about: A certificate has expired, and at the same time a router of another zone fails. Two causes, two pages, each with its own scope.
faults:
  - {at: 5s, for: 30s, kind: tls, endpoint: fips, problem: expired}
  - {at: 8s, for: 30s, kind: error, router: az3-router-2, status: 500}
expect:
  incidents:
    - {scope: {endpoint: fips}, side: client, severity: page, within: 10s}
    - {scope: {router: az3-router-2}, severity: page, within: 20s}
  pages_at_most: 2
  clears_within: 100s
