"""The control plane's decisions, without I/O: where replicas go, and when to replace, move or split them.

Read ``catalogue.py`` first, which stores the table definitions, then ``healing.py``. ``cluster.node`` carries the
decisions out.
"""
