"""Read-only queries of the ledger, its Parquet history and the bulk counters, run separately from the writers."""
