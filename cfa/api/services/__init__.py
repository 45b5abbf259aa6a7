"""Per-service summaries for the API: each service's state, availability, error budget and history."""
