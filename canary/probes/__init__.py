"""Python functions as checks: the documented interface :mod:`canary.probes.python`, and the processes that run them."""
