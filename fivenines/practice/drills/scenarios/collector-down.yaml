name: collector-down
about: The collector is down while the store is healthy. The alarm engine reports that it has no data; canaries keep their results, and late results page nobody.
faults:
  - {at: 5s, for: 30s, kind: collector_down}
expect:
  incident: none
  pages_at_most: 0
  blind_within: 25s
  failed_probes_at_most: 0
