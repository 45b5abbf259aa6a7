"""Multi-Paxos with leader leases, with one replication group per partition. It makes decisions, and does no I/O.

Read ``replica`` first: it takes one input, and returns the effects for the storage node to carry out. The three roles
are in ``following``, ``campaigning`` and ``leading``, and share the fields in ``state``. ``lease`` explains why no
leader, old or new, can serve a stale read.

* A *ballot* identifies one attempt to lead, like a term in Raft.
* An *LSN* (log sequence number) is an entry's position in the log. The *WAL* is the write-ahead log on disk.
* An entry is *chosen*, or *committed*, once a quorum has stored it under one ballot. It is then *applied* to the items.
* A *log replica* stores the recent log and votes, but has no items and never leads.
* A *learner* receives the log, but does not vote yet.
* ``at`` is the current time in seconds, on the node's monotonic clock.
"""
