name: table-throttled
about: Two tables exceed their limits and a third does not, while admission control goes down and restarts. The limits hold, and throttles are no outage.
lasts: 36s
tables:
  - {name: drill-provisioned, mode: provisioned, units: 1}
  - {name: drill-capped, mode: on_demand, units: 20}
  - {name: drill-modest, mode: on_demand, units: 15}
faults:
  - {at: 1s, for: 33s, kind: load, table: drill-provisioned, key: a, rate: 40}
  - {at: 1s, for: 33s, kind: load, table: drill-capped, key: a, rate: 50}
  - {at: 1s, for: 33s, kind: load, table: drill-modest, key: a, rate: 10}
  - {at: 16s, for: 9s, kind: admission_down}
figures:
  - {name: Writes a second, rate: 'store_requests_total{table=~"drill-.*", operation="write", outcome="success"}', by: table}
  - {name: Throttles a second, rate: store_throttles_total, by: reason}
  - {name: Grants a second, rate: store_admission_grants_total}
  - {name: Errors a second within limits, rate: 'store_requests_total{table!~"drill-(capped|provisioned)", outcome=~"throttled|server_fault"}'}
expect:
  incident: none
  must_not_fire: [{category: availability}]
  failed_probes_at_most: 0
  figures:
    - {name: Writes a second, line: drill-provisioned, from: 2s, to: 6s, at_least: 35}
    - {name: Writes a second, line: drill-provisioned, from: 13s, to: 33s, at_most: 1.5}
    - {name: Writes a second, line: drill-capped, from: 8s, to: 16s, at_least: 17, at_most: 23}
    - {name: Writes a second, line: drill-capped, from: 16s, to: 25s, at_least: 17, at_most: 23}
    - {name: Writes a second, line: drill-capped, from: 25s, to: 33s, at_least: 17, at_most: 23}
    - {name: Throttles a second, line: TableWriteProvisionedThroughputExceeded, from: 13s, to: 33s, at_least: 30}
    - {name: Throttles a second, line: TableWriteMaxOnDemandThroughputExceeded, from: 13s, to: 33s, at_least: 20}
    - {name: Grants a second, from: 18s, to: 24s, at_most: 0}
    - {name: Grants a second, from: 27s, to: 33s, at_least: 3}
    - {name: Errors a second within limits, of: max, at_most: 0}
