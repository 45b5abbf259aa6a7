name: collector-down
about: The collector is down, the store is well. The alarm engine says that it sees nothing; canaries keep what they saw, and what comes late pages nobody.
faults:
  - {at: 5s, for: 30s, kind: collector_down}
expect:
  incident: none
  pages_at_most: 0
  blind_within: 25s
  failed_probes_at_most: 0
