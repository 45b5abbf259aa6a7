"""Send one destination's stored notifications, retrying each until the destination accepts it (shell).

Each notification is a numbered *row* of the outbox table. The notifications of one incident are sent in order. Waits
are measured on the monotonic clock (``now``), while the database stores times of day (``at``). In an active/standby
pair, deliveries stop when this engine's lease ends. So only one engine sends.
"""

import asyncio
import logging
import math
import sqlite3
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from cfa.delivery.destinations.port import BatchingDestination, DeliveryFailed, DestinationClient
from cfa.delivery.sending.catching_up import as_sent_at
from cfa.delivery.sending.outbox_state import OutboxState, WaitingTimes
from cfa.delivery.sending.pacing import MAX_POLL_SECONDS, Batch, Pacer, retry_at
from cfa.incidents.notification import LOG, UNANSWERED_SECONDS, Notification, PendingNotification
from fivenines_core.io.handover import delaying_reloads
from fivenines_core.io.tasks import cancel_and_wait, wait_at_most
from fivenines_core.model.faults import start_before_page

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


class DestinationWorker:
    """The delivery loop of one destination. ``wake`` is set when there may be something to send."""

    def __init__(self, outbox: OutboxState, destination: DestinationClient, pacer: Pacer, wake: asyncio.Event) -> None:
        self._outbox = outbox
        self._database = outbox.database
        self._destination = destination
        self._pacer = pacer
        self._wake = wake
        self._in_flight: set[asyncio.Task[None]] = set()
        self._busy: set[str] = set()
        """The ids of the incidents with a delivery in flight."""
        self._slow: set[str] = set()
        """The incidents in ``_busy`` whose delivery has waited long for a response.

        They no longer count towards ``MAX_IN_FLIGHT``, so they do not hold other messages back.
        """
        self._last_sent_at: dict[str, float] = {}
        """When something was last sent about each incident."""
        self._paused_until = -math.inf
        """The end of the pause that the destination has asked for with ``Retry-After``."""

    async def run(self) -> None:
        """Deliver until cancelled."""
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
            wait = await self.start_due(deliveries)
        except sqlite3.Error:
            logger.exception("cannot read the outbox")
            wait = MAX_POLL_SECONDS
        await wait_at_most(max(0.005, wait), self._wake.wait())

    async def start_due(self, deliveries: asyncio.TaskGroup) -> float:
        """Start the deliveries that are due, and return the seconds until the next check."""
        # This cannot send a notification twice, because the state database runs its calls in order on one thread. If a
        # delivery finished before this query, its row is already marked as delivered. If it has not finished, its
        # incident is still in _busy.
        waiting = await self._outbox.waiting(self._destination.name)
        now = self._outbox.monotonic()
        if self._outbox.lease_seconds_left() < MIN_LEASE_SECONDS:
            return MIN_LEASE_SECONDS
        if now < self._paused_until:
            return min(self._paused_until - now, MAX_POLL_SECONDS)
        batches, wait = self._pacer.choose(waiting, self._busy, now, slow=self._slow)
        for batch in batches[: self._free_slots()]:
            self._busy |= _incident_ids(batch)
            self._pacer.record_sent(batch, now)
            task = deliveries.create_task(self._deliver(batch))
            self._in_flight.add(task)
            task.add_done_callback(self._in_flight.discard)
        if self._destination.refresh_seconds is not None:
            await self._start_resends(deliveries, self._destination.refresh_seconds, _incident_ids(waiting), now)
        return wait

    def _free_slots(self) -> int:
        return max(0, MAX_IN_FLIGHT - len(self._busy - self._slow))

    def _release(self, incidents: set[str]) -> None:
        self._busy -= incidents
        self._slow -= incidents
        self._wake.set()

    # --- One delivery ---

    async def _deliver(self, batch: Batch) -> None:
        # Each message is keyed by the numbers of the rows that it stands for.
        messages: dict[tuple[int, ...], Notification] = self._pacer.messages(batch, self._outbox.clock())
        rows = {pending.number: pending.notification for pending in batch}
        signed = []
        for numbers, message in messages.items():
            # The pacer may condense several rows of an incident into one message. That message shows the state of the
            # last row, so it gets the acknowledgement link of that row.
            last_row = replace(rows[numbers[-1]], at=message.at)
            link = self._outbox.sign(last_row).link
            # A late all-clear must say so if one of its services has failed again in the meantime.
            failing_again = self._outbox.failing_again(message)
            signed.append(replace(message, link=link, failing_again=failing_again))
        try:
            with delaying_reloads():
                remark = await self._send(signed, list(rows))
        except DeliveryFailed as failure:
            keys = {number: message.key for numbers, message in messages.items() for number in numbers}
            await self._record_failure(batch, keys, failure)
        else:
            await self._record_delivery(batch, remark)
        finally:
            self._release(_incident_ids(batch))

    async def _send(self, notifications: Sequence[Notification], numbers: Sequence[int] = ()) -> str | None:
        """Make one attempt, and return the destination's remark on a partial success, such as a rejected recipient.

        ``numbers`` are the outbox rows that the notifications stand for; a resend has none. Raises ``DeliveryFailed``,
        also for an unexpected exception in the destination's code.
        """
        at = self._outbox.clock()
        if len(notifications) > 1 and isinstance(self._destination, BatchingDestination):
            attempt = asyncio.ensure_future(self._destination.send_together(notifications, at))
        else:
            # The pacer gives several notifications at once only to a destination that can send them together.
            attempt = asyncio.ensure_future(self._destination.send(notifications[0], at))
        try:
            await self._wait(attempt, {notification.incident.id for notification in notifications}, numbers)
            return attempt.result()
        except DeliveryFailed:
            raise
        except Exception as error:
            logger.exception("destination %s is broken", self._destination.name)
            raise DeliveryFailed(f"{type(error).__name__}: {error}") from error
        finally:
            await cancel_and_wait(attempt)

    async def _wait(self, attempt: asyncio.Future[str | None], incidents: set[str], numbers: Sequence[int]) -> None:
        """Wait for the attempt until it finishes, times out or this engine's lease ends.

        If the attempt is slow, mark its outbox rows (``numbers``) as unanswered and keep waiting.
        """
        clock = asyncio.get_running_loop().time
        began = clock()
        while not attempt.done():
            waited = clock() - began
            left = min(ATTEMPT_TIMEOUT_SECONDS - waited, self._outbox.lease_seconds_left())
            if left <= 0:
                raise DeliveryFailed(f"no response within {waited:.0f} s")
            if waited >= UNANSWERED_SECONDS and not incidents <= self._slow:
                self._slow |= incidents
                self._wake.set()
                await self._mark(partial(self._database.mark_unanswered, numbers))
            await asyncio.wait((attempt,), timeout=min(left, UNANSWERED_SECONDS))

    # --- Its result ---

    async def _record_delivery(self, batch: Batch, remark: str | None) -> None:
        outbox = self._outbox
        name = self._destination.name
        at = outbox.clock()
        await self._mark(partial(self._database.mark_delivered, [pending.number for pending in batch], at, remark))
        outbox.remarks[name] = remark
        outbox.delivered_at[name] = at
        for pending in batch:
            self._count("delivered")
            outbox.permanently_rejected.discard(pending.number)
            outbox.waiting_times.pop(pending.number, None)
            self._last_sent_at[pending.notification.incident.id] = outbox.monotonic()
            self._measure_time_to_page(pending.notification, at)

    def _measure_time_to_page(self, notification: Notification, delivered_at: float) -> None:
        incident = notification.incident
        is_first_page = notification.notify == "trigger" and notification.n == 1
        if not is_first_page or incident.category != "availability":
            return
        name = self._destination.name
        # The log is always the quickest, but wakes nobody. It counts only if there is no other destination.
        may_be_earliest = name != LOG or len(self._outbox.names) == 1
        seconds = delivered_at - start_before_page(incident, notification.at)
        self._outbox.time_to_page.observe(name, incident.id, seconds, first=may_be_earliest)

    async def _record_failure(self, batch: Batch, keys: dict[int, str], failure: DeliveryFailed) -> None:
        """Record an attempt that has failed in whole or in part.

        ``keys`` maps each row's number to the key (the identifier) of the message that carried the row. By those keys,
        the ``failure`` says which messages were ``accepted``, and which recipients are ``left`` for each of the others.
        For a message that it does not list, ``failure.only`` has the recipients that are left, or is empty if all are.
        """
        accepted = tuple(pending for pending in batch if keys[pending.number] in failure.accepted)
        if accepted:
            await self._record_delivery(accepted, None)

        at = self._outbox.clock()
        now = self._outbox.monotonic()
        recipients_left = {number: failure.left.get(key, failure.only) for number, key in keys.items()}
        # Recipients are listed only after a partial delivery. After a complete failure, every list is empty.
        has_reached_some = any(recipients_left.values())
        if has_reached_some:
            # The failure is only noted. One recipient's request for a pause must not hold back the others' pages.
            self._outbox.remarks[self._destination.name] = str(failure)
        else:
            self._paused_until = max(self._paused_until, now + failure.wait_seconds)
        for pending in batch:
            if pending not in accepted:
                await self._schedule_retry(pending, failure, recipients_left[pending.number], at, now)

    async def _schedule_retry(
        self, pending: PendingNotification, failure: DeliveryFailed, recipients: tuple[str, ...], at: float, now: float
    ) -> None:
        """Schedule a row's next attempt: to the ``recipients`` that it has yet to reach, or to all if that is empty."""
        attempts = pending.attempts + 1
        next_at = max(retry_at(attempts=attempts, now=now, jitter=self._outbox.jitter()), self._paused_until)
        self._outbox.waiting_times[pending.number] = WaitingTimes(pending.created_at, next_at)
        remainder = replace(pending.notification, only=recipients) if recipients else None
        mark_failed = partial(
            self._database.mark_failed,
            pending.number,
            error=str(failure),
            # The database stores a time of day, while ``next_at`` is on the monotonic clock.
            next_at=at + next_at - now,
            now=at,
            left=remainder,
        )
        is_abandoned = await self._mark(mark_failed)
        if failure.permanent:
            self._outbox.permanently_rejected.add(pending.number)
        self._count("abandoned" if is_abandoned else "failed")

        if is_abandoned:
            level = logging.ERROR
        elif attempts.bit_count() == 1:  # only the attempts 1, 2, 4, 8 and so on, or a long outage would flood the log
            level = logging.WARNING
        else:
            level = logging.DEBUG
        key = pending.notification.key
        logger.log(level, "%s to %s failed (attempt %d): %s", key, self._destination.name, attempts, failure)

    async def _mark[T](self, mark: Callable[[], T]) -> T:
        """Run the database update ``mark``, retrying until it is written.

        Otherwise a failure would leave a delivered notification marked as pending, and it would be sent again.
        """
        while True:
            try:
                return await self._database.run(mark)
            except sqlite3.OperationalError:
                logger.exception("cannot record the outcome of a delivery to %s; trying again", self._destination.name)
                await asyncio.sleep(1.0)

    def _count(self, outcome: str) -> None:
        self._outbox.outcomes[self._destination.name, outcome] += 1

    # --- Destinations whose alerts expire ---

    async def _start_resends(
        self, deliveries: asyncio.TaskGroup, period_seconds: float, waiting: set[str], now: float
    ) -> None:
        """Resend each incident's last notification to a destination, such as Alertmanager, that lets alerts expire.

        The "resolved" notifications of recently closed incidents are resent too. The incidents in ``waiting`` are
        skipped because a newer notification is pending for them. If that one says "resolved", a resend of the older one
        could make the alert fire again.
        """
        since = self._outbox.clock() - RESEND_RESOLVED_SECONDS
        delivered = await self._database.run(self._database.last_delivered, self._destination.name, since)
        current = [as_sent_at(notification, at) for at, notification in delivered]
        current_ids = {notification.incident.id for notification in current}
        self._last_sent_at = {each: at for each, at in self._last_sent_at.items() if each in current_ids}
        for notification in current:
            incident_id = notification.incident.id
            is_due = now - self._last_sent_at.get(incident_id, -math.inf) >= period_seconds
            if is_due and incident_id not in waiting and incident_id not in self._busy and self._free_slots():
                self._busy.add(incident_id)
                deliveries.create_task(self._resend(notification, now))

    async def _resend(self, notification: Notification, now: float) -> None:
        # Only the state of the alerts is repeated. The ``events``, which open and close a pager's alerts, are left out,
        # because they could open an alert again that has ended.
        repeated = replace(notification, events=())
        try:
            await self._send([repeated])
        except DeliveryFailed:
            self._count("refresh_failed")
        else:
            self._count("refreshed")
            self._outbox.delivered_at[self._destination.name] = self._outbox.clock()
        finally:
            self._last_sent_at[notification.incident.id] = now
            self._release({notification.incident.id})


def _incident_ids(rows: Sequence[PendingNotification]) -> set[str]:
    return {pending.notification.incident.id for pending in rows}
