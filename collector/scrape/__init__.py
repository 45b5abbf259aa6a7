"""Scrape servers' own request counters, from their ``/metrics`` pages or through Prometheus, into the ledger."""
