name: endpoint-tls-expired
about: The certificate of the FIPS endpoint has expired; no request reaches a router any more.
faults:
  - {at: 5s, for: 20s, kind: tls, endpoint: fips, problem: expired}
expect:
  incident: {scope: {endpoint: fips}, operations: [read, write], side: client, severity: page, within: 10s}
  pages_at_most: 1
  clears_after: 20s
  clears_within: 60s
