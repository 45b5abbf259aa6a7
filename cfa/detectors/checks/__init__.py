"""Evaluates the checks of each service on their own, and groups the resulting alerts into incidents."""
