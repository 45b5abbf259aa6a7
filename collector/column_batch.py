"""Public import path for the bulk counters' format: re-exports :mod:`fivenines_core.wire.column_batch` (pure)."""

from fivenines_core.wire.column_batch import *  # noqa: F403
from fivenines_core.wire.column_batch import FeedHeader, decode_counter_feed

Told, decode_told = FeedHeader, decode_counter_feed  # their released names
