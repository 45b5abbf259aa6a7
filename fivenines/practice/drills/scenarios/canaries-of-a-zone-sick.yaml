name: canaries-of-a-zone-sick
about: Both canary hosts of one zone lose their network. The zone is unknown, not down, since the others see it working. Nobody is paged.
faults:
  - {at: 5s, for: 25s, kind: canary_sick, canary: az2-canary-1}
  - {at: 5s, for: 25s, kind: canary_sick, canary: az2-canary-2}
expect:
  incident: none
  pages_at_most: 0
  recused: [az2-canary-1, az2-canary-2]
