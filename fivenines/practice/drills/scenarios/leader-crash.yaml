name: leader-crash
about: A storage node that leads partitions dies; its groups elect others by themselves. Nobody is paged.
faults:
  - {at: 5s, for: 20s, kind: crash, node: az1-node-1}
expect:
  incident: none
  pages_at_most: 0
