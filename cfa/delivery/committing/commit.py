"""Write incidents to the database in one transaction with the notifications that they call for (shell).

This is the only place where incidents are committed, whichever loop or task has found them. An *event* is a change to
an incident, and the *planner* works out the notifications that the change calls for. The outbox sends them later.

The planner remembers what each destination was told. Each stored notification records that too, so after a restart the
planner's memory is loaded from the database, and nobody is paged twice.

While the disk fails, the database works on a copy in memory. If a transaction fails nonetheless, it is retried.
"""

import asyncio
import logging
import sqlite3
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial

from cfa.delivery.planning.planner import Planner
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Notification
from cfa.state.database import Commit, EngineDatabase

logger = logging.getLogger("cfa.incidents")

RETRY_SECONDS = 1.0


type Decide = Callable[[list[Incident]], list[IncidentEvent]]
"""A function that derives events from the stored incidents."""


class Committer:
    """The one writer of incidents and notifications."""

    def __init__(
        self,
        database: EngineDatabase,
        planner: Planner,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self.planner = planner
        self.wake: Callable[[], None] = lambda: None
        """Called when there are new notifications. :mod:`cfa.process` sets it to the function that wakes the outbox."""
        self.error: str | None = None
        """The error that is blocking the current commit, if any."""
        self.added = Counter(dict.fromkeys(("fallback", "escalation", "follow", "pager_path"), 0))
        """Counts of the notifications that go beyond the ordinary routes, which :mod:`cfa.delivery.metrics` exports.

        ``follow`` counts the later messages to a destination that got a fallback or an escalation. ``pager_path``
        counts the messages that report a broken destination.
        """
        self._database = database
        self._clock = clock
        self._monotonic = monotonic
        self._clock_offset = clock() - monotonic()
        self._lock = asyncio.Lock()
        self._has_recalled_open_incidents = False

    async def commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit] = Commit) -> None:
        """Commit events together with the state from ``build_state``.

        ``build_state`` returns whatever else the caller wants saved in the same transaction, such as a snapshot. The
        default returns an empty ``Commit``.
        """
        async with self._lock:
            await self._commit(events, build_state)

    async def decide(self, decide: Decide, *, since: float | None = None) -> None:
        """Commit the events that ``decide`` derives from the open incidents, plus those closed after ``since``."""
        async with self._lock:
            # ``run`` runs a query on the database's thread. ``poll`` does too, but reuses a result if nothing changed.
            if since is None:
                incidents = await self._database.poll(self._database.open_incidents)
            else:
                incidents = await self._database.run(self._database.incidents, since)
            events = decide(incidents)
            if events:
                await self._commit(events, build_state=Commit)

    async def commit_due(self, overdue: Sequence[Notification]) -> None:
        """Commit the reminders and escalations that have become due, and the fallbacks for ``overdue`` notifications.

        An overdue notification is stuck at its destination, so that destination's fallback is notified as well.
        """
        async with self._lock:
            await self._recall(notification.incident.id for notification in overdue)
            time_of_day = self._clock()
            time_for_waits = self._now()
            due = self.planner.plan_due(time_of_day, time_for_waits, overdue)
            if due:
                await self._write(Commit(notifications=tuple(due)))

    def _now(self) -> float:
        """Return the time by which waits are measured, such as the wait before an escalation.

        This clock does not jump when the system clock is set. It starts at the time of day, so that its stored readings
        can still be compared with it after a restart.
        """
        return self._monotonic() + self._clock_offset

    async def _commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit]) -> None:
        for event in events:
            _log_event(event)
        await self._try_twice(partial(self._recall, [event.incident.id for event in events]))
        state = build_state()
        notifications: list[Notification] = []
        for event in events:
            notifications += self._plan(event)
        changed_incidents = tuple((event.at, event.incident) for event in events)
        commit = replace(state, incidents=state.incidents + changed_incidents, notifications=tuple(notifications))
        await self._write(commit)

    def _plan(self, event: IncidentEvent) -> Sequence[Notification]:
        """Return the notifications for an event. An exception is reported, and does not affect other incidents.

        ``faults`` is the planner's fault barrier, which reports an exception so that the work can go on.
        """
        faults = self.planner.faults
        name = f"incident {event.incident.id}"
        try:
            return self.planner.plan(event, self._now())
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            faults.handle(name, error)
        # Try once more, and return nothing if that fails too. Some incidents, such as one about a broken destination,
        # are reported only once, so no later event would make up for this one.
        return faults.run(name, self.planner.plan, event, self._now())

    async def _try_twice[T](self, work: Callable[[], Awaitable[T]]) -> T:
        """Run ``work``, which must be safe to repeat. If it raises an exception, report that and run it once more.

        A second exception stops the engine. Its next run reads the unsaved probe results from the collector again.
        """
        try:
            return await work()
        except Exception as error:  # noqa: BLE001 -- the barrier reports it
            self.planner.faults.handle("saving", error)
        return await work()

    async def _recall(self, incident_ids: Iterable[str]) -> None:
        """Load into the planner what was sent about these incidents, except for those that it tracks already.

        The first call also loads all open incidents.
        """
        database = self._database
        wanted = set(incident_ids)
        if not self._has_recalled_open_incidents:
            wanted |= {incident.id for incident in await database.run(database.open_incidents)}
        for incident_id in sorted(wanted - self.planner.tracked.keys()):
            incident = await database.run(database.incident, incident_id)
            if incident is None:
                continue  # it is new
            # ``sent`` is each destination's latest notification. ``counts`` lets the planner continue their numbering.
            # The keys of ``aliases`` are the names of all configured destinations.
            sent = await database.run(database.latest_notifications, incident_id, list(self.planner.routes.aliases))
            counts = await database.run(database.notification_counts, incident_id)
            try:
                self.planner.recall(incident, sent, counts, self._now())
            except Exception:
                # A partly loaded incident would page people again. Dropping it makes the next attempt load it afresh.
                self.planner.tracked.pop(incident_id, None)
                raise
        self._has_recalled_open_incidents = True

    async def _write(self, commit: Commit) -> None:
        """Write a commit, and wake the outbox if it has new notifications."""
        try:
            new_count = await self._try_twice(partial(self._write_until_stored, commit))
        except BaseException:
            # The planner already counts the unsaved notifications as sent. Clearing its memory makes it reload what is
            # really stored, and so plan them again.
            self.planner.tracked.clear()
            self._has_recalled_open_incidents = False
            raise
        for notification in commit.notifications:
            if notification.incident.is_about_delivery:
                self.added["pager_path"] += 1
            elif notification.origin:
                self.added[notification.origin] += 1
        if new_count:
            self.wake()

    async def _write_until_stored(self, commit: Commit) -> int:
        """Write a commit, retrying while the database is unavailable, and return the number of new notifications."""
        while True:
            try:
                new_count = await self._database.run(self._database.apply, commit, self._clock())
            except sqlite3.OperationalError as error:
                if self.error is None:
                    logger.exception("cannot commit")
                self.error = f"the alarm engine cannot save, and pages nobody until it can: {error}"
                await asyncio.sleep(RETRY_SECONDS)
            else:
                self.error = None
                return new_count


def _log_event(event: IncidentEvent) -> None:
    """Log an event. A problem of the engine itself is logged in full, because its own message may not get out."""
    incident = event.incident
    if incident.is_internal and incident.state == "open" and not incident.is_about_drafts:
        logger.error("%s %s: %s (%s)", incident.id, event.event, incident.severity, incident.summary)
    else:
        logger.info("%s %s: %s (%s)", incident.id, event.event, incident.severity, event.reason)
