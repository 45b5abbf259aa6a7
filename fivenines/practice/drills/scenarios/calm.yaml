name: calm
about: Nothing is wrong for ten minutes. Nobody is paged.
lasts: 10m
expect:
  incident: none
  pages_at_most: 0
