name: region-power-off
about: The second region loses power. No probe of the first fails; afterwards both have every write, and the scrub agrees.
faults:
  - {at: 2s, for: 30s, kind: power_off, region: second}
expect:
  pages_at_most: 0
  failed_probes_at_most: 0
  region_loss: {noticed_within: 25s, converged_within: 90s}
