"""How much history a new source reads from the time before it was added (pure)."""

PAST_DAYS = 62
"""Two long months always cover last month."""
PAST = f"{PAST_DAYS}d"
