"""Turn the counts of the ledger, the collector's database, into the failed share of each five-minute interval.

``estimate`` does that for services, and ``part_counts`` for their parts. ``interval_shares`` holds the result.
"""
