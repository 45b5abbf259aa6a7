"""Delete expired incidents and notifications periodically (shell)."""

import asyncio
from collections.abc import Callable

from cfa.state.database import StateStore

PERIOD_SECONDS = 3600.0


async def delete_expired_periodically(store: StateStore, clock: Callable[[], float]) -> None:
    """Run until cancelled. A clock that jumps ahead, or is ahead in the first hour, deletes nothing early."""
    now = clock()
    while True:
        await asyncio.sleep(PERIOD_SECONDS)
        # The time for deleting advances at most twice as fast as real time.
        now = min(clock(), now + 2 * PERIOD_SECONDS)
        await store.run(store.delete_expired, now)
