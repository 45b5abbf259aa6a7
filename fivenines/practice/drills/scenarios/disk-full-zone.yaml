name: disk-full-zone
about: The disks of all storage nodes of one zone are full. Leaders there hand over within a second or two, and nobody is paged.
faults:
  - {at: 5s, for: 40s, kind: disk_full, zone: az2}
expect:
  incident: none
  pages_at_most: 0
