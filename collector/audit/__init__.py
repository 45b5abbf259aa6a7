"""Integrity checks of the ledger, its Parquet history and the bulk counters, run by ``fivenines ledger verify``."""
