"""Sources of results for the alarm engine: one collector's feed, several merged, or a rebuild from the ledger."""
