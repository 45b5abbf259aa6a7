name: canary-host-sick
about: The network of one canary host breaks while the store is healthy. That host's results are ignored, and nobody is paged.
faults:
  - {at: 5s, for: 20s, kind: canary_sick, canary: az2-canary-1}
expect:
  incident: none
  pages_at_most: 0
  recused: [az2-canary-1]
