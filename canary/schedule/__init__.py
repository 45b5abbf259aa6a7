"""Probe scheduling: the regular plan, in which each planned probe is a *tick*, and the extra probes after a failure."""
