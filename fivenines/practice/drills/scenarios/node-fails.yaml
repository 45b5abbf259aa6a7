name: node-fails
about: One storage node answers everything with errors, and does not die. Batches fail with it; the page names the node, and nothing else.
faults:
  - {at: 5s, for: 40s, kind: error, node: az2-node-1, status: 500}
expect:
  incident: {scope: {node: az2-node-1}, severity: page, within: 25s}
  pages_at_most: 1
  clears_within: 100s
