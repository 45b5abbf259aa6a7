"""The demo: the bundled store and its monitoring as supervised processes, with sample traffic and faults.

Read ``stack.py`` first. It derives the settings (``wiring.py``), starts the processes (``supervisor.py``), and opens the
socket through which faults are injected (``control.py``). ``shop/`` is a service to monitor, and ``sample/`` makes up
its past.
"""
