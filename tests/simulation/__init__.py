"""Randomised tests of the bundled store in virtual time.

A seed determines the whole run, so any failure can be replayed. ``store`` has the workloads and faults, and ``checkers``
verifies their results. The simulated store itself is in :mod:`fivenines.practice.simulated_store`. Read
``store/run.py`` first.
"""
