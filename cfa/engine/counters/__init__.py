"""Runs the counter detector on the collector's bulk feed, and checkpoints its state."""
