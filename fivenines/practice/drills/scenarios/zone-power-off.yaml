name: zone-power-off
about: Zone az1 loses power; two zones remain.
faults:
  - {at: 5s, for: 30s, kind: power_off, zone: az1}
expect:
  incident: {scope: {zone: az1}, operations: [read, write], side: both, severity: page, within: 10s}
  pages_at_most: 1
  clears_within: 60s
