"""The documented import path of :mod:`canary.kinds.python` (pure)."""

from canary.kinds.python import *  # noqa: F403
