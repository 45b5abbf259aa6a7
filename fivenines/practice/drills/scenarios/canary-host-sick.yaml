name: canary-host-sick
about: The network of one canary host breaks; the store is well. The witness is recused, nobody is woken.
faults:
  - {at: 5s, for: 20s, kind: canary_sick, canary: az2-canary-1}
expect:
  incident: none
  pages_at_most: 0
  recused: [az2-canary-1]
