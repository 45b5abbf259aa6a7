"""Public import path for probe outcomes and failures: re-exports two modules of :mod:`fivenines_core.wire` (pure)."""

from fivenines_core.wire.categories import *  # noqa: F403
from fivenines_core.wire.categories import Source
from fivenines_core.wire.observation import *  # noqa: F403

Vantage = Source  # the name in docs/reference/bulk.md
