"""The ledger's integrity check, and the report that :mod:`collector.verify` fills from all such checks."""
