"""The documented import of :mod:`fivenines_core.wire.series` (pure)."""

from fivenines_core.wire.series import *  # noqa: F403
