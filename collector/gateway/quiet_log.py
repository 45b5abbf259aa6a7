"""Log repeated events at a bounded rate, since strangers on the internet can cause them (shell)."""

import logging
import math
import time
from collections import Counter
from collections.abc import Callable

logger = logging.getLogger("gateway")

PAUSE_SECONDS = 60.0


class QuietLog:
    """Logs each kind of event at most once a minute, with the number of those left out."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._logged_at: dict[str, float] = {}
        self._skipped: Counter[str] = Counter()

    def warning(self, kind: str, message: str) -> None:
        """Log or count ``message``. ``kind`` must come from a bounded set."""
        now = self._clock()
        if now - self._logged_at.get(kind, -math.inf) < PAUSE_SECONDS:
            self._skipped[kind] += 1
            return
        self._logged_at[kind] = now
        skipped = self._skipped.pop(kind, 0)
        logger.warning("%s%s", message, f" ({skipped} more since the last such line)" if skipped else "")
