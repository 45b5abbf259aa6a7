name: clock-skew-canary
about: The clock of one canary host jumps by 20 minutes and all its signatures are rejected. That host's results are ignored, and nobody is paged.
faults:
  - {at: 5s, for: 25s, kind: skew, canary: az1-canary-1, seconds: 1200}
expect:
  incident: none
  pages_at_most: 0
  recused: [az1-canary-1]
