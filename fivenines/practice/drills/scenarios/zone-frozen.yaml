name: zone-frozen
about: All processes of a zone freeze. Connections open, but nothing is ever answered.
faults:
  - {at: 5s, for: 25s, kind: pause, zone: az2}
expect:
  incident: {scope: {zone: az2}, operations: [read, write], severity: page, within: 15s}
  pages_at_most: 1
  clears_within: 90s
