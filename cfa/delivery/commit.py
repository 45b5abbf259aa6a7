"""Write incident events to the database in one transaction with their notifications and related state (shell).

This is the only place where incidents are committed. The store works from memory while its disk fails; if a
transaction fails nonetheless, it is retried.

Three sources produce incidents: the main evaluation loop, the pipeline for per-table counters, and the engine's
self-monitoring. Each has its own :class:`Committer` and plans its notifications independently. Replaying one source
after kill -9 therefore gives the same notifications as before, whatever the others do.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial

from cfa.delivery.planning import alert_labels, build_notification
from cfa.delivery.routes import Routes
from cfa.engine.state.database import Commit, StateStore
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Notification, NotificationKind
from cfa.messages.titles import title_of
from fivenines_core.wire.troubles import TroubleKind

logger = logging.getLogger("cfa.incidents")

RETRY_SECONDS = 1.0

Plan = Callable[[IncidentEvent], Iterable[Notification]]
Decide = Callable[[list[Incident]], list[IncidentEvent]]


class Committer:
    """A writer of incident events. ``plan`` turns an event into notifications; ``wake`` signals new ones."""

    def __init__(
        self,
        store: StateStore,
        plan: Plan = lambda _: (),
        wake: Callable[[], None] = lambda: None,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self.plan, self.wake = plan, wake
        self._store, self._clock = store, clock
        self.error: str | None = None
        """The error that is blocking the current commit, if any."""

    async def commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit] = Commit) -> int:
        """Commit events together with the state from ``build_state``, and return the number of new notifications.

        ``build_state`` is called after the notifications are planned, so that a snapshot taken by it includes them.
        """
        commit = self._build_commit(events, build_state)
        return await self._write(lambda: self._store.apply(commit, self._clock()))

    async def decide(self, decide: Decide, *, since: float | None = None) -> int:
        """Commit the events that ``decide`` derives from the open incidents, plus those closed after ``since``.

        Reading and writing are one step on the database thread, so no operator action can come between them.
        """
        return await self._write(partial(self._decide_and_apply, decide, since))

    def _decide_and_apply(self, decide: Decide, since: float | None) -> int:
        incidents = self._store.open_incidents() if since is None else self._store.incidents(since)
        events = decide(incidents)
        return self._store.apply(self._build_commit(events, Commit), self._clock()) if events else 0

    def _build_commit(self, events: Sequence[IncidentEvent], build_state: Callable[[], Commit]) -> Commit:
        for event in events:
            is_internal = event.incident.is_internal and event.incident.state == "open"
            level = logging.ERROR if is_internal else logging.INFO
            message = event.incident.summary if is_internal else event.reason
            logger.log(level, "%s %s: %s (%s)", event.incident.id, event.event, event.incident.severity, message)
        notifications = tuple(notification for event in events for notification in self.plan(event))
        state, changed = build_state(), tuple((event.at, event.incident) for event in events)
        return replace(state, incidents=state.incidents + changed, notifications=notifications)

    async def _write(self, work: Callable[[], int]) -> int:
        while True:
            try:
                new = await self._store.run(work)
                self.error = None
                break
            except sqlite3.OperationalError as error:
                if self.error is None:
                    logger.exception("cannot commit")
                self.error = f"the alarm engine cannot save, and pages nobody until it can: {error}"
                await asyncio.sleep(RETRY_SECONDS)
        if new:
            self.wake()
        return new


def internal_plan(routes: Routes, region: str) -> Plan:
    """Return the planner for incidents about the engine itself. It is stateless: the database knows what is open."""
    return partial(_plan_internal, routes, region)


def _plan_internal(routes: Routes, region: str, event: IncidentEvent) -> list[Notification]:
    """Plan a notification for every routed destination, except the one that the incident is about."""
    incident = event.incident
    kind: NotificationKind | None = "ticket" if incident.severity == "ticket" else event.notify
    n = 1
    if "trouble" in incident.scope:
        kind, n = (kind if _is_news(event) else None), 1 if event.notify else len(incident.timeline)
    if kind is None:
        return []
    labels = alert_labels(incident, region)
    return [
        build_notification(event, kind, n, name, labels=labels, title=title_of(incident))
        for name in routes.destinations_for(incident, "ticket" if kind == "ticket" else "page")
        if name != incident.scope.get("destination")
    ]


def _is_news(event: IncidentEvent) -> bool:
    """Return whether to notify of a change in a trouble. A condition has a start and an end; an event only happens."""
    kind = TroubleKind(event.incident.scope["trouble"])
    if event.event == "updated":
        return kind.notifies_each_report
    return event.event in ("opened", "paged") or (event.event == "closed" and not kind.is_event)
