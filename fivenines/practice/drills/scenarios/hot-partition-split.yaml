name: hot-partition-split
about: Four keys of one partition get more writes than it may take. It throttles, is split, and the throttling ends. No request fails.
tables:
  - {name: drill-hot, mode: on_demand, units: 4000}
# 1,200 write units a second against a partition's 1,000. These keys lie in the first quarter of the ring.
faults:
  - {at: 1s, for: 39s, kind: load, table: drill-hot, key: sale-2, rate: 10, units: 30}
  - {at: 1s, for: 39s, kind: load, table: drill-hot, key: sale-11, rate: 10, units: 30}
  - {at: 1s, for: 39s, kind: load, table: drill-hot, key: sale-16, rate: 10, units: 30}
  - {at: 1s, for: 39s, kind: load, table: drill-hot, key: sale-18, rate: 10, units: 30}
figures:
  - {name: Writes a second, rate: 'store_replica_requests_total{table="drill-hot",operation="write",outcome="success"}', by: partition}
  - {name: Throttles a second, rate: 'store_throttles_total{table="drill-hot"}', by: reason}
  - {name: Server faults a second, rate: 'store_requests_total{outcome="server_fault"}'}
  - {name: Failed probes a second, rate: failed_probes_total}
expect:
  incident: none
  pages_at_most: 0
  figures:
    - {name: Throttles a second, line: TableWriteKeyRangeThroughputExceeded, from: 10s, to: 22s, at_least: 3}
    - {name: Throttles a second, from: 34s, of: max, at_most: 0}
    - {name: Writes a second, line: 0a, from: 34s, to: 39s, at_least: 15}
    - {name: Writes a second, line: 0b, from: 34s, to: 39s, at_least: 15}
    - {name: Server faults a second, of: max, at_most: 0}
    - {name: Failed probes a second, of: max, at_most: 0}
