"""The bundled store on simulated disks, networks and clocks.

Read ``world.py`` first: it assembles one region from these parts. ``loop.py`` is the event loop that runs it in
virtual time.
"""
