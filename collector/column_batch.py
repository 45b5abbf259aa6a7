"""The documented import of :mod:`fivenines_core.wire.column_batch` (pure)."""

from fivenines_core.wire.column_batch import *  # noqa: F403
