name: hot-partition-throttled
about: One key of the orders table gets more writes than a partition may take; throttling is the customer's, not an outage.
faults:
  - {at: 5s, for: 20s, kind: load, table: orders, key: black-friday, rate: 250}
figures:
  - {name: Requests a second, rate: 'store_requests_total{table="orders"}', by: outcome}
  - {name: Failed probes a second, rate: failed_probes_total}
expect:
  incident: none
  pages_at_most: 0
  figures:
    - {name: Requests a second, line: throttled, from: 10s, to: 25s, at_least: 10}
