"""A storage node's data on disk: the write-ahead log, the item table and snapshots."""
