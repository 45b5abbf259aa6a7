"""Monitor the outbox: add fallback and escalation notifications, and alert when a destination is broken (shell).

The outbox is the database table of notifications that :mod:`cfa.delivery.outbox` sends. A page goes to a fallback if
its destination does not accept it, and is escalated if nobody acknowledges it. This module also computes the
``delivery`` section of the status.
"""

import asyncio
import logging
import sqlite3
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

from cfa.config import CfaConfig
from cfa.config.destinations import destinations_by_name
from cfa.delivery.commit import Committer, internal_plan
from cfa.delivery.outbox import Outbox
from cfa.delivery.planning import MAX_BACKOFF_SECONDS
from cfa.delivery.routes import Routes, escalation_notifications, fallback_notifications
from cfa.delivery.time_to_page import summary
from cfa.detectors.rules.failing_destinations import broken_destinations, evaluate, resolved_by_hand
from cfa.engine.state.database import StateStore
from cfa.incidents.incident import Incident, IncidentEvent
from cfa.incidents.notification import ABANDON_AFTER_SECONDS, LOG, DeliveryBacklog

logger = logging.getLogger("cfa.delivery.dispatch")

POLL_SECONDS = 1.0
VIEW_SECONDS = 5.0
FOLLOW_SECONDS = 30 * 86400.0
"""Time for which a destination that was paged by fallback or escalation keeps getting the follow-ups."""
RESOLVED_SECONDS = 2 * ABANDON_AFTER_SECONDS
"""How far back to look for broken-destination incidents that an operator resolved, so that they are not reopened.

A pending page is at most a day old.
"""
TIME_TO_PAGE_WINDOW_SECONDS = 30 * 86400.0


class DeliveryMonitor:
    """A background task that checks the outbox once a second. Everything it adds is durable and idempotent."""

    def __init__(
        self, config: CfaConfig, store: StateStore, outbox: Outbox, *, clock: Callable[[], float] = time.time
    ) -> None:
        self._config = config
        self._configured = destinations_by_name(config.destinations)
        routes = Routes.from_config(config.destinations, config.routes)
        self._committer = Committer(store, internal_plan(routes, config.region), outbox.wake, clock)
        self._store = store
        self._outbox = outbox
        self._clock = clock
        self._time_to_page_at = self._disk_failed_at = float("-inf")
        self._time_to_page: dict[str, Any] = summary(())
        self.added = Counter(dict.fromkeys(("fallback", "escalation", "follow", "pager_path"), 0))
        """The number of notifications added, by origin.

        The origins are ``fallback``, ``escalation``, ``follow`` (updates and resolves for those two) and ``pager_path``
        (incidents about a broken destination).
        """
        self.view: dict[str, Any] = {"destinations": [], "time_to_page": self._time_to_page}
        """The ``delivery`` section of the status."""

    async def run(self) -> None:
        """Poll until cancelled."""
        while True:
            try:
                await self.poll()
            except sqlite3.Error:
                logger.exception("cannot look after the outbox")
            await asyncio.sleep(POLL_SECONDS)

    async def poll(self) -> None:
        """Add the notifications that are due, in one transaction for each origin."""
        store, now, before = self._store, self._clock(), self.added.total()
        waiting = await store.run(store.triggers_waiting)
        fallbacks = fallback_notifications(waiting, self._configured, self._outbox.permanently_rejected, now)
        await self._add("fallback", fallbacks)
        if self._config.escalations:
            pages = await store.run(store.open_pages)
            await self._add("escalation", escalation_notifications(pages, self._config.escalations, now))
        await self._add("follow", await store.run(store.missing_follow_ups, now - FOLLOW_SECONDS))
        await self._check_destinations(now)
        if self.added.total() > before:
            self._outbox.wake()

    async def _add(self, origin: str, notifications: list[Any]) -> None:
        if notifications:
            new = await self._store.run(self._store.add_notifications, notifications, origin, self._clock())
            self.added[origin] += new
            if new:
                logger.warning("%s: %d more notices", origin, new)

    async def _check_destinations(self, now: float) -> None:
        """Open or close incidents about broken destinations, and refresh :attr:`view`."""
        store = self._store
        failing = await store.run(store.failing_destinations)
        unhealthy = broken_destinations(failing, self._configured, now)
        self._disk_failed_at = now if store.is_in_memory else self._disk_failed_at
        if now - self._disk_failed_at < 2 * MAX_BACKOFF_SECONDS:  # the incident about the disk covers the log
            unhealthy.pop(LOG, None)
        look_back = now - RESOLVED_SECONDS if unhealthy else None
        self.added["pager_path"] += await self._committer.decide(
            partial(self._evaluate_destinations, unhealthy, now), since=look_back
        )
        pending = await store.run(store.pending_counts)
        if now - self._time_to_page_at >= VIEW_SECONDS:
            self._time_to_page_at = now
            self._time_to_page = summary(await store.run(store.times_to_page, now - TIME_TO_PAGE_WINDOW_SECONDS))
        self.view = {
            "destinations": [
                {
                    "name": name,
                    "pending": pending.get(name, 0),
                    "page_waits_seconds": round(now - failing[name].waits_since, 3) if name in failing else 0.0,
                    "last_error": failing[name].error if name in failing else self._outbox.remarks.get(name),
                    "taken_at": self._outbox.delivered_at.get(name),
                    "broken": name in unhealthy,
                }
                for name in self._configured
            ],
            "time_to_page": self._time_to_page,
        }

    def _evaluate_destinations(
        self, unhealthy: dict[str, DeliveryBacklog], now: float, incidents: list[Incident]
    ) -> list[IncidentEvent]:
        resolved = resolved_by_hand(incidents)
        return evaluate(unhealthy, self._configured, self._outbox.delivered_at, incidents, now, resolved=resolved)
