"""Re-export :mod:`canary.kinds.python`, the interface for Python probes, under its documented path (pure)."""

from canary.kinds.python import *  # noqa: F403
