"""The documented import of :mod:`fivenines_core.wire.observation` (pure)."""

from fivenines_core.wire.observation import *  # noqa: F403
