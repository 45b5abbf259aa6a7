"""Deterministic simulation of the bundled store and the monitoring stack, in one process and in virtual time.

A seed determines the whole run, so any failure can be replayed. ``store`` simulates the store, ``checkers`` verifies
its invariants, and ``stack`` adds the canaries, collector and alarm engine for simulated drills.
"""
