"""Simulated drills: the production code of the store, canaries, collector and alarm engine, run in virtual time."""
