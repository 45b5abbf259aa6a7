"""The ledger's long-term history: hourly Parquet files by date and zone, in a folder or an object store."""
