"""Keeps the documented import path ``canary.probes.python``; the code is in :mod:`canary.kinds`."""
