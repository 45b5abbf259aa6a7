"""Read the time before a source's first count, and the gaps in which the collector was off."""
