"""Messages and requests between the store's components, within a zone and across zones.

Read ``hub.py`` first. ``connections.py`` links the zones over TCP, and ``frames.py`` is the wire format.
"""
