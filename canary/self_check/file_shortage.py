"""Report that a canary host skips probes for lack of open files, and when that is over (shell)."""

import math

from fivenines_core.io.open_files import file_limit
from fivenines_core.io.troubles import TROUBLES
from fivenines_core.wire.troubles import TroubleKind

OVER_SECONDS = 120.0


class FileShortage:
    """The trouble of one host. Times are monotonic."""

    def __init__(self, host: str, at: float) -> None:
        self._component = f"canary {host}"
        self._last_at = at
        self._reported_at = -math.inf

    def record_skip(self, at: float) -> None:
        """Record that a probe was skipped or cut short."""
        self._last_at = at
        if at - self._reported_at >= 1.0:
            self._reported_at = at
            detail = f"the limit of {file_limit()} open files (ulimit -n) is too low for all waiting probes"
            TROUBLES.report(TroubleKind.OUT_OF_FILES, self._component, detail)

    def poll(self, at: float) -> None:
        """End the trouble if no probe has been skipped for a while."""
        if at - self._last_at >= OVER_SECONDS:
            TROUBLES.clear(TroubleKind.OUT_OF_FILES, self._component)
