"""Probe scheduling: the regular plan, and the extra probes that follow a failure."""
