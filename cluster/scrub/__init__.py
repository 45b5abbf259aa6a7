"""The scrub checks that all replicas of a replication group, and its archive, hold the same rows, and repairs them.

Read ``rounds.py`` first: it is one scrub of one group. ``scrub.py`` connects the parts to a storage node.
"""
