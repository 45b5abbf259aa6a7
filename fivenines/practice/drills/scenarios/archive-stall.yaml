name: archive-stall
about: The archive accepts nothing from az1's nodes. No customer would notice for hours; a ticket opens within minutes, and nobody is paged.
faults:
  - {at: 5s, for: 2m, kind: archive_stall, zone: az1}
expect:
  incident: {scope: {zone: az1}, operations: [write], side: server, severity: ticket, within: 100s}
  pages_at_most: 0
  clears_within: 180s
