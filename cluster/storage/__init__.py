"""A storage node's data on disk: the write-ahead log (WAL), the item table in SQLite, and snapshots.

A write is first made durable in the WAL. Once its replication group has committed it, it is applied to the item table.
Read ``wal.py`` first, and then ``table.py``. Both reach their files through ``disk.py``, which the simulation replaces.
"""
