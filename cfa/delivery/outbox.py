"""Delivers what the outbox holds, each destination on its own, in order per incident, until it is taken (shell)."""

import asyncio
import logging
import math
import random
import sqlite3
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

from cfa.delivery.destinations.port import WAIT_SECONDS_MOST, DeliveryFailed, Destination, Gathering
from cfa.delivery.pacing import LOOK_SECONDS_MOST, Batch, Pace
from cfa.delivery.planning import retry_at
from cfa.delivery.time_to_page import TimeToPage
from cfa.engine.state.database import StateStore
from cfa.incidents.notification import LOG, UNANSWERED_SECONDS, Notification

logger = logging.getLogger("cfa.delivery.outbox")

IN_FLIGHT_MOST = 8
"""Deliveries at once to one destination: one stuck incident does not hold up the next."""
PERMIT_SECONDS_LEAST = 1.0
"""With less of the lease left, no delivery is begun."""
ATTEMPT_SECONDS_MOST = 660.0
"""Whoever sends again before the answer sends twice: a mail server may think for ten minutes (RFC 5321 §4.5.3.2.6)."""
END_SECONDS = 900.0
"""So long is an end told again: Alertmanager keeps no alerts over a restart, and Prometheus does so, too."""

T = TypeVar("T")
Keep = Callable[[str, Callable[[], Awaitable[None]]], Coroutine[Any, Any, None]]
"""Runs a task under a name."""


async def _once(_name: str, work: Callable[[], Awaitable[None]]) -> None:
    await work()


class Outbox:
    """One task a destination. It only reads and marks the store; the engine never waits for it.

    ``permit``: for how many seconds from now we may deliver; no delivery goes on without it, so that of two engines side by
    side only one speaks. ``keep``: runs each destination's task, so that one that fails holds up no other.
    """

    def __init__(
        self,
        store: StateStore,
        destinations: Sequence[Destination],
        *,
        paces: Mapping[str, Pace] | None = None,
        clock: Callable[[], float] = time.time,
        chance: Callable[[], float] = random.random,
        permit: Callable[[], float] = lambda: math.inf,
        keep: Keep = _once,
    ) -> None:
        self._store = store
        self._destinations = tuple(destinations)
        self._paces = dict(paces or {})
        self._clock = clock
        self._chance = chance
        self._permit = permit
        self._keep = keep
        self._wakes = {one.name: asyncio.Event() for one in self._destinations}
        words = ("delivered", "failed", "abandoned")
        self.outcomes = {(one.name, word): 0 for one in self._destinations for word in words}
        """Attempts by destination and outcome, for the metrics: a counter that is there before the first failure shows it."""
        self.taken_at: dict[str, float] = {}
        """When each destination took something last, a refresh included."""
        self.remarks: dict[str, str | None] = {}
        """What was wrong at each destination with the last that it took, or took in part."""
        self.refused_for_good: set[int] = set()
        """Numbers of notifications whose destination will not take them."""
        self.time_to_page = TimeToPage()

    @property
    def names(self) -> tuple[str, ...]:
        """The destinations."""
        return tuple(one.name for one in self._destinations)

    def wake(self) -> None:
        """New notifications are in the store."""
        for event in self._wakes.values():
            event.set()

    async def run(self) -> None:
        """Runs until cancelled."""
        dropped = await self._store.run(self._store.abandon_unknown, self.names, self._clock())
        if dropped:
            logger.warning("gave up %d notices for destinations that are no longer configured", dropped)
        self.taken_at = await self._store.run(self._store.taken_at) | self.taken_at
        async with asyncio.TaskGroup() as tasks:
            for destination in self._destinations:
                name = f"outbox-{destination.name}"
                tasks.create_task(self._keep(name, partial(self._carry, destination)), name=name)

    async def _carry(self, destination: Destination) -> None:
        await _Courier(self, destination).run()


class _Courier:
    """All that goes to one destination."""

    def __init__(self, outbox: Outbox, destination: Destination) -> None:
        self._outbox = outbox
        self._store = outbox._store
        self._destination = destination
        self._pace = outbox._paces.get(destination.name) or Pace(gathers=False)
        self._busy: set[str] = set()
        self._slow: set[str] = set()
        """Those of them that have waited long for an answer: they hold nothing else back."""
        self._refreshed: dict[str, float] = {}
        self._left_alone_until = 0.0
        self._wake = outbox._wakes[destination.name]

    async def run(self) -> None:
        async with asyncio.TaskGroup() as deliveries:
            while True:
                self._wake.clear()
                try:
                    wait = await self._start_due(deliveries)
                except sqlite3.Error:
                    logger.exception("cannot read the outbox")
                    wait = LOOK_SECONDS_MOST
                try:
                    async with asyncio.timeout(max(0.005, wait)):
                        await self._wake.wait()
                except TimeoutError:
                    continue

    async def _start_due(self, deliveries: asyncio.TaskGroup) -> float:
        """Starts what is due; how long nothing else will be."""
        # The store has one thread: a delivery that ended before this read is marked in it, one that ends after is still busy.
        look = self._store.waiting if self._pace.gathers else self._store.heads
        waiting = await self._store.run(look, self._destination.name)
        now = self._outbox._clock()
        if self._outbox._permit() < PERMIT_SECONDS_LEAST:
            return PERMIT_SECONDS_LEAST
        if 0 < (wait := self._left_alone_until - now) <= WAIT_SECONDS_MOST:  # more: the clock was set back
            return min(wait, LOOK_SECONDS_MOST)
        batches, wait = self._pace.choose(waiting, self._busy, now, slow=self._slow)
        for batch in batches[: self._room()]:
            self._busy |= {one.notification.incident.id for one in batch}
            self._pace.sent(batch, now)
            deliveries.create_task(self._deliver(batch))
        if self._destination.refresh_seconds is not None:
            await self._refresh(deliveries, {pending.notification.incident.id for pending in waiting}, now)
        return wait

    def _room(self) -> int:
        return max(0, IN_FLIGHT_MOST - len(self._busy - self._slow))

    def _free(self, incidents: set[str]) -> None:
        self._busy -= incidents
        self._slow -= incidents
        self._wake.set()

    async def _deliver(self, batch: Batch) -> None:
        try:
            remark = await self._send([one.notification for one in batch], [one.number for one in batch])
        except DeliveryFailed as failure:
            await self._note_refused(batch, failure, self._outbox._clock())
        else:
            now = self._outbox._clock()
            await self._mark(partial(self._store.delivered, [one.number for one in batch], now, remark))
            self._outbox.remarks[self._destination.name] = remark
            self._note_taken(batch, now)
        finally:
            self._free({one.notification.incident.id for one in batch})

    async def _mark(self, mark: Callable[[], T]) -> T:
        """Until it is written: what was taken is not sent again because a disk is full."""
        while True:
            try:
                return await self._store.run(mark)
            except sqlite3.OperationalError:
                logger.exception("cannot mark what went to %s", self._destination.name)
                await asyncio.sleep(1.0)

    async def _note_refused(self, batch: Batch, failure: DeliveryFailed, now: float) -> None:
        self._left_alone_until = max(self._left_alone_until, now + failure.wait_seconds)
        if failure.only:
            self._outbox.remarks[self._destination.name] = str(failure)
        for one in batch:
            again = retry_at(attempts=one.attempts + 1, now=now, jitter=self._outbox._chance())
            again = max(again, now + failure.wait_seconds)
            left = replace(one.notification, only=failure.only) if failure.only else None
            gone = await self._mark(
                partial(self._store.failed, one.number, error=str(failure), next_at=again, now=now, left=left)
            )
            if failure.for_good:
                self._outbox.refused_for_good.add(one.number)
            self._count("abandoned" if gone else "failed")
            log = logger.error if gone else logger.warning
            log(
                "%s to %s failed (attempt %d): %s",
                one.notification.key,
                self._destination.name,
                one.attempts + 1,
                failure,
            )

    def _note_taken(self, batch: Batch, now: float) -> None:
        name = self._destination.name
        self._outbox.taken_at[name] = now
        first = name != LOG or len(self._outbox.names) == 1
        for one in batch:
            self._count("delivered")
            self._outbox.refused_for_good.discard(one.number)
            incident = one.notification.incident
            self._refreshed[incident.id] = now
            if one.notification.notify == "trigger" and one.notification.n == 1 and incident.category == "availability":
                seconds = now - incident.first_failure_at
                self._outbox.time_to_page.observe(name, incident.id, seconds, first=first)

    async def _send(self, notifications: Sequence[Notification], numbers: Sequence[int] = ()) -> str | None:
        """One attempt; raises ``DeliveryFailed``. A destination's bug is a failed attempt too, never ours."""
        now = self._outbox._clock()
        if len(notifications) == 1 or not isinstance(self._destination, Gathering):
            attempt = asyncio.ensure_future(self._destination.send(notifications[0], now))
        else:
            attempt = asyncio.ensure_future(self._destination.send_together(notifications, now))
        try:
            await self._wait(attempt, {one.incident.id for one in notifications}, numbers)
            return attempt.result()
        except DeliveryFailed:
            raise
        except Exception as error:
            logger.exception("destination %s is broken", self._destination.name)
            raise DeliveryFailed(f"{type(error).__name__}: {error}") from error
        finally:
            attempt.cancel()
            await asyncio.gather(attempt, return_exceptions=True)

    async def _wait(self, attempt: asyncio.Future[str | None], incidents: set[str], numbers: Sequence[int]) -> None:
        """Until there is an answer, for as long as we may deliver; the store knows when there is none soon."""
        clock = asyncio.get_running_loop().time
        began = clock()
        while not attempt.done():
            waited = clock() - began
            left = min(ATTEMPT_SECONDS_MOST - waited, self._outbox._permit())
            if left <= 0:
                raise DeliveryFailed(f"no answer within {waited:.0f} s")
            if waited >= UNANSWERED_SECONDS and not incidents <= self._slow:
                self._slow |= incidents
                self._wake.set()
                await self._mark(partial(self._store.unanswered, numbers))
            await asyncio.wait((attempt,), timeout=min(left, UNANSWERED_SECONDS))

    async def _refresh(self, deliveries: asyncio.TaskGroup, waiting: set[str], now: float) -> None:
        """Tells again what is so, the end included; never beside a delivery of the same incident, so a resolve is not undone."""
        period = self._destination.refresh_seconds or 0.0
        told = await self._store.run(self._store.told, self._destination.name, now - END_SECONDS)
        true = [one for one, incident in told if one.is_end == (incident.state == "closed")]
        names = {notification.incident.id for notification in true}
        self._refreshed = {name: at for name, at in self._refreshed.items() if name in names}
        for notification in true:
            name = notification.incident.id
            fresh = now - self._refreshed.get(name, 0.0) < period
            if not fresh and name not in waiting and name not in self._busy and self._room():
                self._busy.add(name)
                deliveries.create_task(self._tell_again(notification, now))

    async def _tell_again(self, notification: Notification, now: float) -> None:
        try:
            current = await self._store.run(self._store.incident, notification.incident.id)
            if current is not None and notification.is_end == (current.state == "closed"):
                await self._send([replace(notification, incident=current)])
                self._count("refreshed")
                self._outbox.taken_at[self._destination.name] = self._outbox._clock()
        except DeliveryFailed:
            self._count("refresh_failed")
        finally:
            self._refreshed[notification.incident.id] = now
            self._free({notification.incident.id})

    def _count(self, outcome: str) -> None:
        key = (self._destination.name, outcome)
        self._outbox.outcomes[key] = self._outbox.outcomes.get(key, 0) + 1
