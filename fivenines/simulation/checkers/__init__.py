"""Checkers for the invariants ("promises") that the store must keep in every simulated run."""
