name: packet-loss
about: One in a hundred messages between the storage nodes of two zones is lost; the third zone makes the quorum. Nobody is paged.
faults:
  - {at: 5s, for: 45s, kind: drop, from: {zone: az1, role: node}, to: {zone: az2, role: node}, probability: 0.01}
expect:
  incident: none
  pages_at_most: 0
