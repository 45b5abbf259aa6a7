"""Export the ledger's counts as cumulative Prometheus series by remote write."""
