name: node-restart
about: A storage node is restarted cleanly, as at every deployment; it hands its leaderships over first. Nobody is paged.
faults:
  - {at: 5s, kind: restart, node: az2-node-2}
expect:
  incident: none
  pages_at_most: 0
