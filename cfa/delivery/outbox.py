"""Send the notifications stored in the outbox table, retrying each until its destination accepts it (shell).

Every destination has its own task, and the notifications of one incident are sent in order. Waits are measured on the
monotonic clock. In an active/standby pair, deliveries stop when this engine's *lease* ends, so only one engine sends.
"""

import asyncio
import contextlib
import logging
import math
import random
import sqlite3
import time
from collections.abc import Awaitable, Callable, Coroutine, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, TypeVar

from cfa.delivery.destinations.port import (
    MAX_RETRY_AFTER_SECONDS,
    BatchingDestination,
    DeliveryFailed,
    DestinationClient,
)
from cfa.delivery.pacing import MAX_POLL_SECONDS, Batch, Pacer, retry_at
from cfa.delivery.time_to_page import TimeToPage
from cfa.incidents.notification import LOG, UNANSWERED_SECONDS, Notification, PendingNotification
from cfa.state.database import StateStore

logger = logging.getLogger("cfa.delivery.outbox")

MAX_IN_FLIGHT = 8
"""Concurrent deliveries to one destination, so that one stuck incident does not hold up the next."""
MIN_LEASE_SECONDS = 1.0
"""The least time that must be left on this engine's lease for a new delivery to start."""
ATTEMPT_TIMEOUT_SECONDS = 660.0
"""The time limit of one delivery attempt.

A mail server may take ten minutes to accept a message (RFC 5321 §4.5.3.2.6). Retrying sooner could send the mail twice.
"""
STOP_SECONDS = 2.0
"""At a reload or a stop, deliveries in flight get this long to finish. The next run repeats the others."""
RESEND_RESOLVED_SECONDS = 900.0
"""The time after an incident ends during which its "resolved" notification keeps being sent again.

Alertmanager loses its alerts when it restarts, so one notification is not enough. Prometheus repeats its own "resolved"
notifications in the same way.
"""

T = TypeVar("T")
Supervise = Callable[[str, Callable[[], Awaitable[None]]], Coroutine[Any, Any, None]]
"""A function that runs a task under a name."""


async def _run_once(_name: str, work: Callable[[], Awaitable[None]]) -> None:
    await work()


class Outbox:
    """The sender of stored notifications. It only reads and marks rows, and the engine never waits for it.

    ``permit`` returns the seconds left on this engine's lease. ``paces`` maps a destination's name to its pacer, which
    decides when to send and which notifications to combine in one message. ``supervise`` runs each destination's task
    and restarts the task after an error, so that one destination cannot stop the others. ``sign`` adds the link.
    """

    def __init__(
        self,
        store: StateStore,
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
        self._store, self.sign = store, sign
        self._destinations = tuple(destinations)
        self._pacers = dict(paces or {})
        self._clock, self.monotonic = clock, monotonic
        self._times: dict[int, tuple[float, float]] = {}
        """The monotonic times at which each pending notification was created, and at which it is next due."""
        self._jitter = jitter
        self._lease_seconds_left = permit
        self._supervise = supervise
        self._wake_events = {destination.name: asyncio.Event() for destination in self._destinations}
        outcomes = ("delivered", "failed", "abandoned")
        self.outcomes = {(destination.name, outcome): 0 for destination in self._destinations for outcome in outcomes}
        """Attempts by destination and outcome. The counters start at zero so that metrics show the first failure."""
        self.delivered_at: dict[str, float] = {}
        """The time of each destination's last successful delivery, including notifications that were sent again."""
        self.remarks: dict[str, str | None] = {}
        """For each destination, the problem (such as a rejected recipient) with its last partly successful delivery."""
        self.permanently_rejected: set[int] = set()
        """The outbox numbers of the notifications that their destination has rejected permanently."""
        self.time_to_page = TimeToPage()

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the destinations."""
        return tuple(destination.name for destination in self._destinations)

    async def waiting(self, destination: str) -> list[PendingNotification]:
        """Return a destination's pending notifications, with their times on the monotonic clock."""
        rows, timed = await self._store.run(self._store.waiting, destination), []
        at, now = self._clock(), self.monotonic()
        for row in rows:
            wait = row.next_at - at  # a longer one than any retry's means that the clock was set back
            stored = now - max(0.0, at - row.created_at), now + (wait if wait <= MAX_RETRY_AFTER_SECONDS else 0.0)
            created_at, next_at = self._times.setdefault(row.number, stored)
            timed.append(replace(row, created_at=created_at, next_at=next_at))
        return timed

    def wake(self) -> None:
        """Signal that new notifications are in the database."""
        for event in self._wake_events.values():
            event.set()

    async def run(self) -> None:
        """Deliver until cancelled."""
        dropped = await self._store.run(self._store.abandon_unknown, self.names, self._clock())
        if dropped:
            logger.warning("gave up %d notices for destinations that are no longer configured", dropped)
        self.delivered_at = await self._store.run(self._store.last_delivery_times) | self.delivered_at
        paged_at = await self._store.run(self._store.last_delivery_times, "trigger")
        at, now = self._clock(), self.monotonic()
        for name, pacer in self._pacers.items():  # a time in the future means that the clock was set back
            pacer.resume(*(now - abs(at - times.get(name, 0.0)) for times in (self.delivered_at, paged_at)))
        async with asyncio.TaskGroup() as tasks:
            for destination in self._destinations:
                name = f"outbox-{destination.name}"
                tasks.create_task(self._supervise(name, partial(self._run_worker, destination)), name=name)

    async def _run_worker(self, destination: DestinationClient) -> None:
        await _DestinationWorker(self, destination).run()


class _DestinationWorker:
    """The delivery loop of one destination."""

    def __init__(self, outbox: Outbox, destination: DestinationClient) -> None:
        self._outbox = outbox
        self._store = outbox._store
        self._destination = destination
        self._pacer = outbox._pacers.get(destination.name) or Pacer(can_batch=False)
        self._in_flight: set[asyncio.Task[None]] = set()
        self._busy: set[str] = set()
        """The ids of the incidents with a delivery in flight."""
        self._slow: set[str] = set()
        """The incidents in ``_busy`` whose delivery has waited long for a response.

        They no longer count towards ``MAX_IN_FLIGHT``, so they do not hold other messages back.
        """
        self._last_sent_at: dict[str, float] = {}
        self._paused_until = -math.inf
        self._wake = outbox._wake_events[destination.name]

    async def run(self) -> None:
        async with asyncio.TaskGroup() as deliveries:
            try:
                while True:
                    await self._step(deliveries)
            finally:
                if self._in_flight:
                    await asyncio.wait(self._in_flight, timeout=STOP_SECONDS)

    async def _step(self, deliveries: asyncio.TaskGroup) -> None:
        self._wake.clear()
        try:
            wait = await self._start_due(deliveries)
        except sqlite3.Error:
            logger.exception("cannot read the outbox")
            wait = MAX_POLL_SECONDS
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(max(0.005, wait)):
                await self._wake.wait()

    async def _start_due(self, deliveries: asyncio.TaskGroup) -> float:
        """Start the deliveries that are due, and return the seconds until the next check."""
        # This cannot send a notification twice, because the state database runs its calls in order on one thread. If a
        # delivery finished before this query, its row is already marked as delivered. If it has not finished, its
        # incident is still in _busy.
        waiting, now = await self._outbox.waiting(self._destination.name), self._outbox.monotonic()
        if self._outbox._lease_seconds_left() < MIN_LEASE_SECONDS:
            return MIN_LEASE_SECONDS
        if (wait := self._paused_until - now) > 0:
            return min(wait, MAX_POLL_SECONDS)
        batches, wait = self._pacer.choose(waiting, self._busy, now, slow=self._slow)
        for batch in batches[: self._free_slots()]:
            self._busy |= {pending.notification.incident.id for pending in batch}
            self._pacer.record_sent(batch, now)
            self._in_flight.add(task := deliveries.create_task(self._deliver(batch)))
            task.add_done_callback(self._in_flight.discard)
        if self._destination.refresh_seconds is not None:
            await self._refresh(deliveries, {pending.notification.incident.id for pending in waiting}, now)
        return wait

    def _free_slots(self) -> int:
        return max(0, MAX_IN_FLIGHT - len(self._busy - self._slow))

    def _release(self, incidents: set[str]) -> None:
        self._busy -= incidents
        self._slow -= incidents
        self._wake.set()

    async def _deliver(self, batch: Batch) -> None:
        messages = self._pacer.messages(batch, self._outbox._clock())
        rows = {pending.number: pending.notification for pending in batch}
        signed = [  # a condensed message shows the state of its last row, so its link stands for that row
            replace(sent, link=self._outbox.sign(replace(rows[numbers[-1]], at=sent.at)).link)
            for numbers, sent in messages.items()
        ]
        try:
            remark = await self._send(signed, list(rows))
        except DeliveryFailed as failure:
            keys = {number: sent.key for numbers, sent in messages.items() for number in numbers}
            if accepted := tuple(pending for pending in batch if keys[pending.number] in failure.accepted):
                await self._record_delivery(accepted, None)
            left = {number: failure.left.get(key, failure.only) for number, key in keys.items()}
            await self._record_failure(tuple(pending for pending in batch if pending not in accepted), failure, left)
        else:
            await self._record_delivery(batch, remark)
        finally:
            self._release({pending.notification.incident.id for pending in batch})

    async def _mark(self, mark: Callable[[], T]) -> T:
        """Run the database update ``mark``, retrying until it is written.

        Otherwise a failure would leave a delivered notification marked as pending, and it would be sent again.
        """
        while True:
            try:
                return await self._store.run(mark)
            except sqlite3.OperationalError:
                logger.exception("cannot mark what went to %s", self._destination.name)
                await asyncio.sleep(1.0)

    async def _record_failure(self, batch: Batch, failure: DeliveryFailed, left: Mapping[int, tuple[str, ...]]) -> None:
        """Schedule the next attempts. ``left`` has the recipients that each row still needs, if it reached others."""
        at, now = self._outbox._clock(), self._outbox.monotonic()
        if any(left.values()):
            self._outbox.remarks[self._destination.name] = str(failure)
        else:
            self._paused_until = max(self._paused_until, now + failure.wait_seconds)
        for pending in batch:
            next_at = retry_at(attempts=pending.attempts + 1, now=now, jitter=self._outbox._jitter())
            next_at = max(next_at, self._paused_until)
            self._outbox._times[pending.number] = pending.created_at, next_at
            remainder = replace(pending.notification, only=left[pending.number]) if left[pending.number] else None
            abandoned = await self._mark(
                partial(
                    self._store.mark_failed,
                    pending.number,
                    error=str(failure),
                    next_at=at + next_at - now,
                    now=at,
                    left=remainder,
                )
            )
            if failure.permanent:
                self._outbox.permanently_rejected.add(pending.number)
            self._count("abandoned" if abandoned else "failed")
            is_routine = (pending.attempts + 1).bit_count() > 1  # log the attempts 1, 2, 4, 8, ...
            log = logger.error if abandoned else logger.debug if is_routine else logger.warning
            log(
                "%s to %s failed (attempt %d): %s",
                pending.notification.key,
                self._destination.name,
                pending.attempts + 1,
                failure,
            )

    async def _record_delivery(self, batch: Batch, remark: str | None) -> None:
        name, now = self._destination.name, self._outbox._clock()
        await self._mark(partial(self._store.mark_delivered, [pending.number for pending in batch], now, remark))
        self._outbox.remarks[name] = remark
        self._outbox.delivered_at[name] = now
        counts_as_first = name != LOG or len(self._outbox.names) == 1
        for pending in batch:
            self._count("delivered")
            self._outbox.permanently_rejected.discard(pending.number)
            self._outbox._times.pop(pending.number, None)
            incident = pending.notification.incident
            self._last_sent_at[incident.id] = self._outbox.monotonic()
            if (
                pending.notification.notify == "trigger"
                and pending.notification.n == 1
                and incident.category == "availability"
            ):
                seconds = now - incident.first_failure_at
                self._outbox.time_to_page.observe(name, incident.id, seconds, first=counts_as_first)

    async def _send(self, notifications: Sequence[Notification], numbers: Sequence[int] = ()) -> str | None:
        """Make one attempt. Raises ``DeliveryFailed``, also for an unexpected exception in the destination's code."""
        now = self._outbox._clock()
        if len(notifications) == 1 or not isinstance(self._destination, BatchingDestination):
            attempt = asyncio.ensure_future(self._destination.send(notifications[0], now))
        else:
            attempt = asyncio.ensure_future(self._destination.send_together(notifications, now))
        try:
            await self._wait(attempt, {notification.incident.id for notification in notifications}, numbers)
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
        """Wait for the attempt until it finishes, times out or this engine's lease ends.

        If the attempt is slow, mark its outbox rows (``numbers``) as unanswered and keep waiting.
        """
        clock = asyncio.get_running_loop().time
        began = clock()
        while not attempt.done():
            waited = clock() - began
            left = min(ATTEMPT_TIMEOUT_SECONDS - waited, self._outbox._lease_seconds_left())
            if left <= 0:
                raise DeliveryFailed(f"no response within {waited:.0f} s")
            if waited >= UNANSWERED_SECONDS and not incidents <= self._slow:
                self._slow |= incidents
                self._wake.set()
                await self._mark(partial(self._store.mark_unanswered, numbers))
            await asyncio.wait((attempt,), timeout=min(left, UNANSWERED_SECONDS))

    async def _refresh(self, deliveries: asyncio.TaskGroup, waiting: set[str], now: float) -> None:
        """Resend each incident's last notification to a destination, such as Alertmanager, that lets alerts expire.

        The "resolved" notifications of recently closed incidents are resent too. The incidents in ``waiting`` are
        skipped because a newer notification is pending for them. If that one says "resolved", a resend of the older one
        could make the alert fire again.
        """
        period = self._destination.refresh_seconds or 0.0
        since = self._outbox._clock() - RESEND_RESOLVED_SECONDS
        current = await self._store.run(self._store.last_delivered, self._destination.name, since)
        names = {notification.incident.id for notification in current}
        self._last_sent_at = {name: at for name, at in self._last_sent_at.items() if name in names}
        for notification in current:
            name = notification.incident.id
            fresh = now - self._last_sent_at.get(name, -math.inf) < period
            if not fresh and name not in waiting and name not in self._busy and self._free_slots():
                self._busy.add(name)
                deliveries.create_task(self._resend(notification, now))

    async def _resend(self, notification: Notification, now: float) -> None:
        try:
            await self._send([replace(notification, events=notification.pager_events[-1:])])
            self._count("refreshed")
            self._outbox.delivered_at[self._destination.name] = self._outbox._clock()
        except DeliveryFailed:
            self._count("refresh_failed")
        finally:
            self._last_sent_at[notification.incident.id] = now
            self._release({notification.incident.id})

    def _count(self, outcome: str) -> None:
        key = (self._destination.name, outcome)
        self._outbox.outcomes[key] = self._outbox.outcomes.get(key, 0) + 1
