"""Bulk counters: ingestion and storage of request counts for millions of series, sent as binary columns.

This pipeline (``POST /v1/counters``) is separate from the ledger, which stores the canaries' detailed batches.

A *sender* is a process, such as a server, that posts counts in binary messages called *frames*. A finished interval is
*sealed*: its counts move from memory to a Parquet file.
"""
