"""Let a mail that is under way finish when its task is cancelled (shell)."""

import asyncio
from collections.abc import Awaitable

from fivenines_core.io.handover import delaying_reloads

FINISH_SECONDS = 2.0


async def finish_before_cancel[T](sending: Awaitable[T]) -> T:
    """Await a delivery, giving it a moment to finish if cancelled.

    Otherwise a reload between the mail server's response and our record of it would send the mail twice.
    """
    task = asyncio.ensure_future(sending)
    try:
        with delaying_reloads():
            return await asyncio.shield(task)
    except asyncio.CancelledError:
        await asyncio.gather(asyncio.wait_for(task, FINISH_SECONDS), return_exceptions=True)
        raise
