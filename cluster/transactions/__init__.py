"""The decisions of two-phase commit: records, intents and their limits (pure)."""
