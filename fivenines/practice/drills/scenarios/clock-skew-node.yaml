name: clock-skew-node
about: The wall clock of a storage node jumps by an hour. Leases are on monotonic clocks, so nothing happens.
faults:
  - {at: 5s, for: 30s, kind: skew, node: az1-node-1, seconds: 3600}
expect:
  incident: none
  pages_at_most: 0
  failed_probes_at_most: 0
