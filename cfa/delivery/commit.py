"""The one place where incidents are committed: with their notifications and all that must be durable with them (shell).

One transaction, tried again while the disk is full. There are three committers, one for each ordered input: the collectors' feed, the
counters of tables, and our own machinery. Each plans its notifications by itself, so that a replay of one input after kill -9 plans
what it planned before, whatever the others do.
"""

import asyncio
import logging
import sqlite3
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial

from cfa.delivery.planning import alert_labels, notification, title_of
from cfa.delivery.routes import Routes
from cfa.engine.state.database import Commit, StateStore
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import Kind, Notification

logger = logging.getLogger("cfa.incidents")

RETRY_SECONDS = 1.0

Plan = Callable[[IncidentEvent], Iterable[Notification]]
Decide = Callable[[list[Incident]], list[IncidentEvent]]


class Committer:
    """``plan`` turns an event into notifications; ``wake`` is called when there are new ones."""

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
        """Why the commit in hand cannot be written."""

    async def commit(self, events: Sequence[IncidentEvent], durable: Callable[[], Commit] = Commit) -> int:
        """Writes events down, and what must be ``durable`` with them; the number of new notifications.

        That is asked for after the notifications are planned: a snapshot in it knows of them.
        """
        commit = self._with(events, durable)
        return await self._write(lambda: self._store.apply(commit, self._clock()))

    async def decide(self, decide: Decide, *, since: float | None = None) -> int:
        """Writes down what ``decide`` makes of the open incidents (``since``: and of those that ended later).

        In one go with reading them: no operator's action comes between.
        """
        return await self._write(partial(self._decided, decide, since))

    def _decided(self, decide: Decide, since: float | None) -> int:
        known = self._store.open_incidents() if since is None else self._store.incidents(since)
        events = decide(known)
        return self._store.apply(self._with(events, Commit), self._clock()) if events else 0

    def _with(self, events: Sequence[IncidentEvent], durable: Callable[[], Commit]) -> Commit:
        for event in events:
            is_ours = event.incident.is_our_own and event.incident.state == "open"
            level = logging.ERROR if is_ours else logging.INFO
            said = event.incident.summary if is_ours else event.reason
            logger.log(level, "%s %s: %s (%s)", event.incident.id, event.event, event.incident.severity, said)
        notifications = tuple(notification for event in events for notification in self.plan(event))
        return replace(
            durable(), incidents=tuple((event.at, event.incident) for event in events), notifications=notifications
        )

    async def _write(self, work: Callable[[], int]) -> int:
        while True:
            try:
                new = await self._store.run(work)
                self.error = None
                break
            except sqlite3.OperationalError as error:  # a full disk: what is so is kept until it fits
                self.error = f"the alarm engine cannot save, and pages nobody until it can: {error}"
                logger.error(self.error)  # noqa: TRY400 -- the reason is enough, once a second
                await asyncio.sleep(RETRY_SECONDS)
        if new:
            self.wake()
        return new


def machinery_plan(routes: Routes, region: str) -> Plan:
    """Of our own machinery: it remembers nothing, as what is open is read from the store."""
    return partial(_told_of_machinery, routes, region)


def _told_of_machinery(routes: Routes, region: str, event: IncidentEvent) -> list[Notification]:
    """Everybody who is told of such a page or ticket, except the destination that it is about."""
    incident = event.incident
    kind: Kind | None = "ticket" if incident.severity == "ticket" else event.notify
    if kind is None:
        return []
    labels = alert_labels(incident, region)
    return [
        notification(event, kind, 1, name, labels=labels, title=title_of(incident))
        for name in routes.to(incident, "ticket" if kind == "ticket" else "page")
        if name != incident.scope.get("destination")
    ]
