"""Public import path for the bulk counters' format: re-exports :mod:`fivenines_core.dynamodb.column_batch` (pure)."""

from fivenines_core.dynamodb.column_batch import *  # noqa: F403
