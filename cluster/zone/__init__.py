"""Start and stop the routers and storage nodes in a zone's process, and serve its admin API.

Read ``components.py`` first. ``cluster.process`` assembles these parts.
"""
