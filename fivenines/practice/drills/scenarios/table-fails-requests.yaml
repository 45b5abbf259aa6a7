name: table-fails-requests
about: A third of one table's requests fail with 500. Its customers and its servers both count them, and the one incident says so.
faults:
  - {at: 5s, for: 80s, kind: error, zone: az1, table: orders, status: 500, probability: 0.34}
  - {at: 5s, for: 80s, kind: error, zone: az2, table: orders, status: 500, probability: 0.34}
  - {at: 5s, for: 80s, kind: error, zone: az3, table: orders, status: 500, probability: 0.34}
expect:
  incident: {scope: {table: orders}, side: both, severity: page, within: 60s}
  pages_at_most: 1
  clears_after: 80s
  clears_within: 210s
