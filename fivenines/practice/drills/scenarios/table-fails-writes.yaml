name: table-fails-writes
about: A third of one table's writes fail. No canary probes this table; its customers and its servers count them.
faults:
  - {at: 0s, for: 200s, kind: load, table: orders, key: busy, rate: 20}
  - {at: 5s, for: 80s, kind: error, zone: az1, table: orders, operation: write, status: 500, probability: 0.34}
  - {at: 5s, for: 80s, kind: error, zone: az2, table: orders, operation: write, status: 500, probability: 0.34}
  - {at: 5s, for: 80s, kind: error, zone: az3, table: orders, operation: write, status: 500, probability: 0.34}
expect:
  incident: {scope: {table: orders}, operations: [write], severity: page, within: 60s}
  pages_at_most: 1
  clears_after: 80s
  clears_within: 150s
