name: partition-no-quorum
about: Two of three replicas of one partition are down at once. It takes no writes, all others do; the region is at 99 %, and the page names the partition.
faults:
  - {at: 5s, for: 40s, kind: replica_down, zone: az1, table: canary, partition: "4"}
  - {at: 5s, for: 40s, kind: replica_down, zone: az2, table: canary, partition: "4"}
expect:
  incident: {scope: {table: canary, partition: "4"}, side: both, severity: page, within: 30s}
  pages_at_most: 1
  clears_within: 100s
