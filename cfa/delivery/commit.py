"""Write incidents to the database in one transaction with the notifications that they call for (shell).

This is the only place where incidents are committed, whichever loop or task has found them. The store works from memory
while its disk fails; if a transaction fails nonetheless, it is retried. What a destination was told is stored in its
notifications, so a restart goes on where the last transaction ended.
"""

import asyncio
import logging
import sqlite3
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace

from cfa.delivery.planning import Planner
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Notification
from cfa.state.database import Commit, StateStore

logger = logging.getLogger("cfa.incidents")

RETRY_SECONDS = 1.0

Decide = Callable[[list[Incident]], list[IncidentEvent]]


class Committer:
    """The one writer of incidents and notifications. ``wake`` signals new notifications."""

    def __init__(
        self,
        store: StateStore,
        planner: Planner,
        clock: Callable[[], float] = time.time,
        monotonic: Callable[[], float] = time.monotonic,
    ) -> None:
        self._store, self.planner, self._clock = store, planner, clock
        offset = clock() - monotonic()
        self._now: Callable[[], float] = lambda: monotonic() + offset
        """The clock for waiting. It starts at the time of day, so that stored times still count after a restart."""
        self.wake: Callable[[], None] = lambda: None
        self._lock, self._has_recalled = asyncio.Lock(), False
        self.error: str | None = None
        """The error that is blocking the current commit, if any."""
        self.added = Counter(dict.fromkeys(("fallback", "escalation", "follow", "pager_path"), 0))
        """The notifications outside the routes by their origin, and those about a broken destination."""

    async def commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit] = Commit) -> int:
        """Commit events together with the state from ``build_state``, and return the number of new notifications."""
        async with self._lock:
            return await self._commit(events, build_state)

    async def decide(self, decide: Decide, *, since: float | None = None) -> int:
        """Commit the events that ``decide`` derives from the open incidents, plus those closed after ``since``."""
        async with self._lock:
            store = self._store
            events = decide(
                await (store.poll(store.open_incidents) if since is None else store.run(store.incidents, since))
            )
            return await self._commit(events, Commit) if events else 0

    async def commit_due(self, overdue: Sequence[Notification]) -> None:
        """Commit the notifications that time calls for, and the fallbacks for those that are ``overdue``."""
        async with self._lock:
            await self._recall(notification.incident.id for notification in overdue)
            if due := self.planner.plan_due(self._clock(), self._now(), overdue):
                await self._write(Commit(notifications=tuple(due)))

    async def _commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit]) -> int:
        for event in events:
            is_internal = event.incident.is_internal and event.incident.state == "open"
            level = logging.ERROR if is_internal else logging.INFO
            message = event.incident.summary if is_internal else event.reason
            logger.log(level, "%s %s: %s (%s)", event.incident.id, event.event, event.incident.severity, message)
        await self._recall(event.incident.id for event in events)
        state, changed = build_state(), tuple((event.at, event.incident) for event in events)
        planned = tuple(notification for event in events for notification in self.planner.plan(event, self._now()))
        return await self._write(replace(state, incidents=state.incidents + changed, notifications=planned))

    async def _recall(self, names: Iterable[str]) -> None:
        """Load what was sent about these incidents, and at first about all open ones, unless the planner knows it."""
        store, unknown = self._store, set(names)
        if not self._has_recalled:
            unknown |= {incident.id for incident in await store.run(store.open_incidents)}
        for name in sorted(unknown - self.planner.tracked.keys()):
            if (incident := await store.run(store.incident, name)) is not None:
                sent = await store.run(store.latest_notifications, name, list(self.planner.routes.aliases))
                self.planner.recall(incident, sent, await store.run(store.notification_counts, name), self._now())
        self._has_recalled = True

    async def _write(self, commit: Commit) -> int:
        """Write a commit. If it is given up, the planner forgets what it has planned, which is then still owed."""
        try:
            new = await self._write_until_stored(commit)
        except BaseException:
            self.planner.tracked, self._has_recalled = {}, False
            raise
        origins = ("pager_path" if each.incident.is_about_delivery else each.origin for each in commit.notifications)
        self.added.update(filter(None, origins))
        if new:
            self.wake()
        return new

    async def _write_until_stored(self, commit: Commit) -> int:
        while True:
            try:
                new, self.error = await self._store.run(self._store.apply, commit, self._clock()), None
            except sqlite3.OperationalError as error:
                if self.error is None:
                    logger.exception("cannot commit")
                self.error = f"the alarm engine cannot save, and pages nobody until it can: {error}"
                await asyncio.sleep(RETRY_SECONDS)
            else:
                return new
