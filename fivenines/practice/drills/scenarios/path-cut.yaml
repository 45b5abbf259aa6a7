name: path-cut
about: The routers of one zone cannot reach one storage node of another. The page names the path, not the partitions that suffer.
faults:
  - {at: 5s, for: 40s, kind: partition, from: {zone: az1, role: router}, to: az2-node-1}
expect:
  incident: {scope: {from: {zone: az1, role: router}, to: az2-node-1}, severity: page, within: 25s}
  pages_at_most: 1
  clears_after: 40s
  clears_within: 90s
