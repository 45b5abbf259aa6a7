"""Benchmarks. Their figures and methods are in ``docs/reference/performance.md``."""
