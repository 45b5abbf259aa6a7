name: slow-disk-one-node
about: The disk of one storage node becomes twenty times as slow. Some writes take longer, none fails, nobody is paged.
faults:
  - {at: 5s, for: 45s, kind: slow_disk, node: az1-node-2, factor: 20}
expect:
  incident: none
  pages_at_most: 0
