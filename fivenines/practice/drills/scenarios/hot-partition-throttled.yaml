name: hot-partition-throttled
about: One key of the orders table gets more writes than a partition may take. Throttling is no outage, and a single hot item is not split.
faults:
  - {at: 1s, for: 26s, kind: load, table: orders, key: black-friday, rate: 50, units: 5}
figures:
  - {name: Requests a second, rate: 'store_requests_total{table="orders"}', by: outcome}
  - {name: Throttles a second, rate: 'store_throttles_total{table="orders"}', by: reason}
  - {name: Split decisions a second, rate: 'store_split_decisions_total{table="orders"}', by: decision}
  - {name: Splits a second, rate: 'store_split_decisions_total{table="orders",decision="split"}'}
  - {name: Failed probes a second, rate: failed_probes_total}
expect:
  incident: none
  pages_at_most: 0
  figures:
    - {name: Requests a second, line: throttled, from: 10s, to: 25s, at_least: 10}
    - {name: Throttles a second, line: TableWriteKeyRangeThroughputExceeded, from: 10s, to: 25s, at_least: 10}
    - {name: Split decisions a second, line: single_key, of: max, at_least: 0.2}
    - {name: Splits a second, of: max, at_most: 0}
    - {name: Failed probes a second, of: max, at_most: 0}
