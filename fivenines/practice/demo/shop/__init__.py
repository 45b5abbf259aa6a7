"""The demo's web shop, its customers and its settings. Read :mod:`.server` first."""
