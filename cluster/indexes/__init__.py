"""Compute an item's key, projection and write cost in a secondary index. Read ``entries.py`` first."""
