name: one-way-loss
about: What leaders on one node send to one zone is lost, and only that; everything else gets through. Nobody notices.
faults:
  - {at: 5s, for: 60s, kind: partition, from: az1-node-1, to: {zone: az2, role: node}, one_way: true}
expect:
  incident: none
  pages_at_most: 0
  failed_probes_at_most: 0
