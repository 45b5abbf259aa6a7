"""Runs the detector of failing tables on the collector's per-table request counts, and checkpoints its state."""
