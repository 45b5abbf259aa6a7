name: endpoint-dns-empty
about: The name of the standard endpoint has no addresses any more (October 2025); the servers see nothing wrong.
faults:
  - {at: 5s, for: 20s, kind: dns, endpoint: standard, answer: empty}
expect:
  incident: {scope: {endpoint: standard}, operations: [read, write], side: client, severity: page, within: 10s}
  pages_at_most: 1
  clears_after: 20s
  clears_within: 60s
