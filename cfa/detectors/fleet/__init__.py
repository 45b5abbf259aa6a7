"""The detector for the canaries themselves: silent locations, old configurations, wrong clocks and unwatched checks."""
