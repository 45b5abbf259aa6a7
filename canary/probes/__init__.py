"""The package of the documented import path ``canary.probes.python``. The code is in :mod:`canary.kinds`."""
