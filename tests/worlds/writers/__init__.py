"""Worlds in which several *writers* deliver a service's counts, each by its own clock and rhythm."""
