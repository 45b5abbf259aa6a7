"""Hold what uptime needs from the ledger, the collector's database of counts.

``estimate`` has the services' counts, and ``part_counts`` those of their parts. Both take requests from ``request_rows``.
In this folder, a *line* is the counts of one service or part by one source. Lines are numbered, to index arrays.
"""
