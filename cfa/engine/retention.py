"""Delete expired incidents and notifications periodically (shell)."""

import asyncio
from collections.abc import Callable

from cfa.state.database import EngineDatabase

PERIOD_SECONDS = 3600.0


async def delete_expired_periodically(database: EngineDatabase, clock: Callable[[], float]) -> None:
    """Delete what has expired once an hour, until cancelled."""
    trusted_now = clock()
    while True:
        await asyncio.sleep(PERIOD_SECONDS)
        # A clock that is set a year ahead by mistake must not delete a year of history. So the time that counts here
        # advances by at most two hours in each hour, which leaves somebody time to correct the clock.
        trusted_now = min(clock(), trusted_now + 2 * PERIOD_SECONDS)
        await database.run(database.delete_expired, trusted_now)
