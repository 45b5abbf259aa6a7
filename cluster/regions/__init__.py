"""Replicate global tables between regions, and check that the regions agree.

Read ``replicator.py`` first, then ``shipping.py``. The rules for one item are in :mod:`cluster.global_tables`.
"""
