"""The messages and interfaces between the store's components.

Read ``store.py`` first: it is the interface between the DynamoDB API and the request router. Then read ``messages.py``,
which lists what routers, storage nodes and the metadata service (MemDS) send to each other.
"""
