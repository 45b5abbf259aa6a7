"""Restart a task that fails unexpectedly, and report that as an internal problem (shell)."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from time import monotonic

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.model.exception_groups import first_cause
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("fivenines")

BACKOFF_SECONDS = (1.0, 2.0, 4.0, 8.0, 15.0, 30.0)
HEALTHY_AFTER_SECONDS = 600.0
"""After this long without a failure, the problem is over and the backoff starts again."""


async def keep_running(
    name: str, work: Callable[[], Awaitable[object]], may_restart: Callable[[], bool] = lambda: True
) -> None:
    """Run ``work`` until it returns or is cancelled. An error is raised only if ``may_restart`` returns False."""
    failures = 0
    recovery: asyncio.TimerHandle | None = None
    while True:
        began = monotonic()
        try:
            # The work gets a task of its own. A TaskGroup that fails can leave the task that runs it marked as
            # cancelled, which ``is_stopping`` would take for a request to stop.
            await asyncio.ensure_future(work())
        except BaseException as error:
            if is_stopping(error) or not may_restart():
                raise
            failures = 1 if monotonic() - began > HEALTHY_AFTER_SECONDS else failures + 1
            if failures == 1:
                logger.exception("%s failed and is restarted", name)
            INTERNAL_PROBLEMS.report(InternalProblemKind.COMPONENT_FAILED, name, _describe(error))
        else:
            return
        if recovery is not None:
            recovery.cancel()
        recovery = asyncio.get_running_loop().call_later(
            HEALTHY_AFTER_SECONDS, INTERNAL_PROBLEMS.clear, InternalProblemKind.COMPONENT_FAILED, name
        )
        await asyncio.sleep(BACKOFF_SECONDS[min(failures, len(BACKOFF_SECONDS)) - 1])


def is_stopping(error: BaseException) -> bool:
    """Return True if the current task is meant to end. A ``CancelledError`` may also leak from a future it awaited."""
    if isinstance(error, GeneratorExit | KeyboardInterrupt):
        return True
    task = asyncio.current_task()
    return task is None or task.cancelling() > 0


def _describe(error: BaseException) -> str:
    cause = first_cause(error)
    return without_secrets(f"{type(cause).__name__}: {cause}")
