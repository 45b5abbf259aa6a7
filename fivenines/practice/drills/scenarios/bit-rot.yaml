name: bit-rot
about: Bits flip on the disk of one storage node. Damaged items are never served; reads and the scrub repair them, and nobody is paged.
faults:
  - {at: 5s, for: 45s, kind: corrupt, node: az2-node-2}
figures:
  - {name: Damaged items met a second, rate: store_corrupt_items_total}
  - {name: Rows repaired a second, rate: store_scrub_repaired_total}
  - {name: Failed probes a second, rate: failed_probes_total}
expect:
  incident: none
  pages_at_most: 0
  figures:
    - {name: Rows repaired a second, of: max, at_least: 0.5}
