"""Find the services whose successful responses take longer than their ``slow`` allows.

``detector`` takes the feed. Each ``source`` keeps its latest counts, to which it applies the ``rules``, and ``places``
says where the slow responses are. The result is a ``report`` for the service's alert.
"""
