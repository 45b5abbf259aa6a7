"""Everything for practising on the bundled store: the demo, drills, their simulation and their commands."""
