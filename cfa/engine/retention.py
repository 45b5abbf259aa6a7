"""Delete expired incidents and notifications periodically (shell)."""

from collections.abc import Callable

from cfa.state.database import EngineDatabase
from fivenines_core.io.handover import Timer, carry_over

PERIOD_SECONDS = 3600.0


class Retention:
    """A background task that deletes what has expired once an hour."""

    def __init__(self, database: EngineDatabase, clock: Callable[[], float]) -> None:
        self._database = database
        self._clock = clock
        self._trusted_now = clock()
        carry_over(self, "_trusted_now")

    async def run(self) -> None:
        """Run until cancelled."""
        timer = Timer("retention", PERIOD_SECONDS)
        while True:
            await timer.wait()
            timer.restart()
            # A clock that is set a year ahead by mistake must not delete a year of history. So the time that counts here
            # advances by at most two hours in each hour, which leaves somebody time to correct the clock.
            self._trusted_now = min(self._clock(), self._trusted_now + 2 * PERIOD_SECONDS)
            await self._database.run(self._database.delete_expired, self._trusted_now)
