"""Commands that start monitoring: ``up``, ``watch``, ``join`` and the single components."""
