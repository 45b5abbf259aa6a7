"""The request router: find a key's partition, and send the request to the right replica.

Read ``router.py`` first. ``tables.py`` caches table definitions from the metadata store (``memds.py``), ``leaders.py``
finds a partition's leader, and ``coordinator.py`` runs transactions.
"""
