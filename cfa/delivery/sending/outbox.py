"""Send the notifications stored in the outbox table, with one worker for each destination (shell).

The outbox only reads and marks rows, and the engine never waits for it. :mod:`cfa.delivery.sending.worker` does the
sending.
"""

import asyncio
import logging
import math
import random
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from functools import partial
from typing import Any

from cfa.delivery.destinations.port import DestinationClient
from cfa.delivery.sending.outbox_state import OutboxState
from cfa.delivery.sending.pacing import Pacer
from cfa.delivery.sending.worker import DestinationWorker
from cfa.incidents.notification import Notification
from cfa.state.database import EngineDatabase
from fivenines_core.wire.marks import NEVER

logger = logging.getLogger("cfa.delivery.outbox")

type Supervise = Callable[[str, Callable[[], Awaitable[None]]], Coroutine[Any, Any, None]]
"""A function that runs a task under a name."""


async def _run_once(_name: str, work: Callable[[], Awaitable[None]]) -> None:
    await work()


class Outbox(OutboxState):
    """The sender of stored notifications.

    ``paces`` maps a destination's name to its pacer, which decides when to send and which notifications to combine in
    one message. ``permit`` returns the seconds left on this engine's lease, which is its right to send as the active
    engine of an active/standby pair. ``supervise`` runs each destination's task and restarts the task after an error,
    so that one destination cannot stop the others. ``sign`` adds the signed link with which the recipient can
    acknowledge a notification.
    """

    def __init__(
        self,
        database: EngineDatabase,
        destinations: Sequence[DestinationClient],
        *,
        paces: Mapping[str, Pacer] | None = None,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
        jitter: Callable[[], float] = random.random,
        permit: Callable[[], float] = lambda: math.inf,
        supervise: Supervise = _run_once,
        sign: Callable[[Notification], Notification] = lambda notification: notification,
    ) -> None:
        super().__init__(
            database=database,
            names=tuple(destination.name for destination in destinations),
            clock=clock,
            monotonic=monotonic,
            jitter=jitter,
            lease_seconds_left=permit,
            sign=sign,
        )
        self._destinations = tuple(destinations)
        self._pacers = dict(paces or {})
        self._supervise = supervise
        self._wake_events = {name: asyncio.Event() for name in self.names}
        # The counters start at zero, so that the metrics show the first failure as an increase.
        for name in self.names:
            for outcome in ("delivered", "failed", "abandoned"):
                self.outcomes[name, outcome] = 0

    def wake(self) -> None:
        """Signal that new notifications are in the database."""
        for event in self._wake_events.values():
            event.set()

    async def run(self) -> None:
        """Deliver until cancelled."""
        dropped = await self.database.run(self.database.abandon_unknown, self.names, self.clock())
        if dropped:
            logger.warning("gave up %d notifications for destinations that are no longer configured", dropped)
        await self._resume_pacing()
        async with asyncio.TaskGroup() as tasks:
            for destination in self._destinations:
                name = f"outbox-{destination.name}"
                tasks.create_task(self._supervise(name, partial(self._run_worker, destination)), name=name)

    async def _resume_pacing(self) -> None:
        """Tell each pacer when its destination last got a message, and last got a page, before this run.

        A pacer holds new messages back for a while after the previous one, in order to group them. Without these times,
        a reload would cut that wait short.
        """
        # Both queries return a time for each destination. A "trigger" is the kind of notification that pages.
        stored_times = await self.database.run(self.database.last_delivery_times)
        self.delivered_at = stored_times | self.delivered_at  # a time that is already in memory takes precedence
        paged_at = await self.database.run(self.database.last_delivery_times, "trigger")

        def on_monotonic_clock(at: float) -> float:
            # If ``at`` lies in the future, the clock was set back. abs() then turns it into a time in the past, so that
            # the next page is not held back until the clock has caught up.
            return self.monotonic() - abs(self.clock() - at)

        for name, pacer in self._pacers.items():
            pacer.resume(
                sent_at=on_monotonic_clock(self.delivered_at.get(name, NEVER)),
                paged_at=on_monotonic_clock(paged_at.get(name, NEVER)),
            )

    def build_worker(self, destination: DestinationClient) -> DestinationWorker:
        """Return a new worker for one of the destinations."""
        # A destination without a pacer of its own gets each notification in a separate message.
        pacer = self._pacers.get(destination.name) or Pacer(can_batch=False)
        return DestinationWorker(self, destination, pacer, self._wake_events[destination.name])

    async def _run_worker(self, destination: DestinationClient) -> None:
        await self.build_worker(destination).run()
