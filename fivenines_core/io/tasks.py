"""Wait for asyncio's tasks, end them, and find out why they failed (shell)."""

import asyncio
from collections.abc import Awaitable
from contextlib import suppress
from typing import Any


async def wait_at_most(seconds: float | None, awaited: Awaitable[object]) -> None:
    """Wait for ``awaited``, but cancel it and return after ``seconds``. None sets no limit."""
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await awaited


async def cancel_and_wait(*tasks: asyncio.Future[Any]) -> None:
    """Cancel the tasks and wait until they have ended. Their errors are dropped."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


def first_cause(error: BaseException) -> BaseException:
    """Return the first error inside nested exception groups, which is the one to report."""
    while isinstance(error, BaseExceptionGroup):
        error = error.exceptions[0]
    return error
