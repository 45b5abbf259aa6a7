"""Export the ledger's counts as cumulative Prometheus series, for scraping or by remote write."""
