"""Checks of the store's invariants, for drills and simulations.

Read ``replica_checkers.py`` first: it passes every step of every replica to the checkers in ``replicas.py``,
``durability.py`` and ``partitions.py``. ``linearizable.py`` checks what clients saw, as recorded in ``history.py``.
"""
