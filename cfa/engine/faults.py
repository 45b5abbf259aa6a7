"""Log the exceptions that evaluation has survived, and report them as one internal problem while they recur (shell)."""

import asyncio
import logging
import time
from collections.abc import Callable

from fivenines_core.io.handover import carry_over
from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("cfa.engine")

COMPONENT = "alarm engine"
HEALTHY_AFTER_SECONDS = 600.0
POLL_SECONDS = 10.0
MAX_TRACEBACKS = 5


class FaultReporter:
    """The handler of a :class:`fivenines_core.model.fault_barrier.FaultBarrier`."""

    def __init__(self, board: InternalProblemBoard, monotonic: Callable[[], float] = time.monotonic) -> None:
        self._board = board
        self._monotonic = monotonic
        self._failed_at = monotonic()
        self._logged: set[str] = set()
        carry_over(self, "_failed_at", "_logged")

    def record(self, name: str, error: Exception) -> None:
        """Report an exception in ``name``. Only the first few get a traceback."""
        self._failed_at = self._monotonic()
        if name not in self._logged and len(self._logged) < MAX_TRACEBACKS:
            self._logged.add(name)
            logger.error("evaluation failed for %s; everything else is still evaluated", name, exc_info=error)
        self._board.report(InternalProblemKind.EVALUATION_FAILED, COMPONENT, f"{name}: {type(error).__name__}: {error}")

    def poll(self) -> None:
        """Clear the internal problem if nothing has failed for a while."""
        if self._monotonic() - self._failed_at >= HEALTHY_AFTER_SECONDS:
            self._logged.clear()
            self._board.clear(InternalProblemKind.EVALUATION_FAILED, COMPONENT)

    async def run(self) -> None:
        """Poll until cancelled."""
        while True:
            await asyncio.sleep(POLL_SECONDS)
            self.poll()


class LeadFaultLog:
    """The handler for exceptions in finding leads. They hide no outage, so nobody is woken for them."""

    def __init__(self) -> None:
        self._logged: set[type[Exception]] = set()

    def record(self, _name: str, error: Exception) -> None:
        """Log the first exception of each type."""
        if type(error) not in self._logged:
            self._logged.add(type(error))
            logger.error("messages may lack their leads, because fivenines has a fault; report it", exc_info=error)
