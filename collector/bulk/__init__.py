"""Bulk counters: ingestion and storage of request counts for millions of series, sent as binary columns.

This pipeline (``POST /v1/counters``) is separate from the ledger, which stores the canaries' detailed batches.
"""
