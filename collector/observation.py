"""Public import path for probe outcomes and failures: re-exports :mod:`fivenines_core.wire.observation` (pure)."""

from fivenines_core.wire.observation import *  # noqa: F403
