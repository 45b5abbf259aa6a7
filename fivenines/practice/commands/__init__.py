"""The commands of the demo, the drills and the bundled store."""
