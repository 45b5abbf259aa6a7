"""The rules for one item of a global table, which is replicated between regions.

In an eventual table the last writer wins. In a strong table the regions agree on each write by Paxos. Read ``state.py``
first, then ``proposer.py``. :mod:`cluster.regions` carries the messages.
"""
