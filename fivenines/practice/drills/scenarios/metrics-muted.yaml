name: metrics-muted
about: The servers of a zone show no metrics any more; they serve as well as ever. Nobody is paged.
faults:
  - {at: 5s, for: 30s, kind: mute_metrics, zone: az1}
expect:
  incident: none
  pages_at_most: 0
  failed_probes_at_most: 0
