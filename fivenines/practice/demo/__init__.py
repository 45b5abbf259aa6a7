"""The demo: the bundled store and its monitoring as supervised processes, with sample traffic and faults."""
