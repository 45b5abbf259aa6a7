"""Hold what uptime needs from the ledger, the collector's database of counts.

``estimate`` has the services' counts, and ``part_counts`` those of their parts. Both take requests from ``request_rows``.
"""
