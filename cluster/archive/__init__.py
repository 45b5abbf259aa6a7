"""Archive each replication group's committed log entries in an object store, and rebuild tables from them.

Entries are numbered by log sequence number (LSN), and archived in *segments*. A group's consecutive segments are its
*chain*. Read ``decision.py`` first, then ``agent.py``. For point-in-time restore, begin with ``restore.py``.
"""
