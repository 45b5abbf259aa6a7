"""A storage node, which hosts replicas of many partitions, and its background work.

Read ``node.py`` first, then ``hosting.py``, which creates and drops replicas. Most other modules are one background
task each, such as replacing lost replicas (``healer.py``) or splitting partitions (``splitter.py``).
"""
