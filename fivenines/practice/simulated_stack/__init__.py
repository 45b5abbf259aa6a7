"""Simulated drills: the production code of the store, canaries, collector and alarm engine, run in virtual time.

A drill injects a fault and checks how the monitoring reacts. Read ``drill.py`` first, and then ``simulated_stack.py``,
which assembles the components of one region.
"""
