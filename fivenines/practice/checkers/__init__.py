"""Checks of the store's invariants, for drills and simulations."""
