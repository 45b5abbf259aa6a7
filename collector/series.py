"""Public import path for series, readings and batches: re-exports :mod:`fivenines_core.wire.series` (pure)."""

from fivenines_core.wire.series import *  # noqa: F403
