"""The ledger: the collector's SQLite store of request counts by series and five-minute interval, and its writer."""
