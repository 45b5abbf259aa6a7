"""Fault injection. Read ``fault.py`` first, which defines the faults. ``injection.py`` computes their effects."""
