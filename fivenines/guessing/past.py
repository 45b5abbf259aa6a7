"""Define the length of the past that a new source reads (pure)."""

PAST_DAYS = 62
"""Two long months always cover last month."""
PAST = f"{PAST_DAYS}d"
