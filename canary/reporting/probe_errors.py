"""Log the unexpected errors of probes in a few lines, however many probes raise them (shell)."""

import logging
import math
from time import monotonic

logger = logging.getLogger("canary")

REPEAT_SECONDS = 3600.0
_logged_at: dict[tuple[str, type[BaseException]], float] = {}
_traced_at: dict[type[BaseException], float] = {}


def log_probe_error(target: str, error: BaseException) -> None:
    """Log one line an hour for each target and type of error, and one traceback an hour for each type."""
    now, kind = monotonic(), type(error)
    if now - _logged_at.get((target, kind), -math.inf) < REPEAT_SECONDS:
        return
    _logged_at[target, kind] = now
    if with_traceback := now - _traced_at.get(kind, -math.inf) >= REPEAT_SECONDS:
        _traced_at[kind] = now
    logger.error("a probe of %s raised %r", target, error, exc_info=error if with_traceback else None)
