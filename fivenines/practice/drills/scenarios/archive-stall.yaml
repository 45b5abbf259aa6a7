name: archive-stall
about: The archive takes nothing from az1's nodes. No customer notices for hours; a ticket says so within minutes, and nobody is woken.
faults:
  - {at: 5s, for: 2m, kind: archive_stall, zone: az1}
expect:
  incident: {scope: {zone: az1}, operations: [write], side: server, severity: ticket, within: 100s}
  pages_at_most: 0
  clears_within: 180s
