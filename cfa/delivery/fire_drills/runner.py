"""Run fire drills (test pages) on their schedule or on request, and serve ``/v1/fire-drills`` (shell).

A drill does not start while a real page is open, and ends if one opens. The rules are in
:mod:`cfa.delivery.fire_drills.rules`.
"""

import time
from collections.abc import Callable, Iterator
from typing import Any

import msgspec
from aiohttp import web
from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cfa.config.fire_drill import FireDrill
from cfa.delivery.committing.commit import Committer
from cfa.delivery.fire_drills.rules import (
    end_drill_if_due,
    is_due,
    next_scope,
    scheduled_times,
    start_drill,
    update_late_tickets,
    view,
)
from cfa.incidents.incident import Incident
from cfa.state.database import EngineDatabase
from cfa.statistics.metric_families import gauge
from fivenines_core.io.responses import RequestRejected, json_body, json_response
from fivenines_core.io.tasks import repeat_forever

POLL_SECONDS = 1.0
SETTLED_SECONDS = 60.0
"""Time after a drill's end in which its delivery results may still change."""
MAX_LISTED = 50
SCHEDULED_BY = "schedule"


class StartDrillBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The body of a request to start a drill now."""

    by: str


class FireDrillRunner(Collector):
    """The background task, routes and metrics of fire drills. With ``config`` None, drills run only on request."""

    def __init__(
        self,
        config: FireDrill | None,
        region: str,
        database: EngineDatabase,
        committer: Committer,
        *,
        clock: Callable[[], float] = time.time,
    ) -> None:
        self._is_scheduled = config is not None
        self._config = config or FireDrill()
        self._region = region
        self._database = database
        self._committer = committer
        self._clock = clock
        self._latest_drill: dict[str, Any] | None = None

    async def run(self) -> None:
        """Poll until cancelled."""
        await repeat_forever(self.poll, POLL_SECONDS)

    async def poll(self) -> None:
        """Start a drill that is due, end one that is over, and open tickets for late destinations."""
        now = self._clock()
        real_pages = await self._real_pages()
        latest = await self._database.poll(self._database.fire_drills)
        drill, deliveries = latest[0] if latest else (None, [])
        last_started_at = None if drill is None else drill.opened_at
        if drill is not None and drill.state == "open":
            end = end_drill_if_due(self._config, drill, real_pages, now)
            if end is not None:
                await self._committer.commit([end])
        elif self._is_scheduled and not real_pages and is_due(self._config, last_started_at, now):
            await self._committer.commit(start_drill(next_scope(self._config, self._region, drill), SCHEDULED_BY, now))
        if drill is not None:
            # Drop the undelivered pages of finished drills, so that they wake nobody later. ``drill`` was read before
            # the commit above, so one that is "open" here may have just ended.
            if any(delivery.delivered_at is None for delivery in deliveries) or drill.state == "open":
                await self._database.run(self._database.abandon_test_pages, now)
            seconds_since_end = now - (drill.closed_at or now)  # 0 while it is open
            if seconds_since_end < SETTLED_SECONDS:
                await self._committer.decide(
                    lambda incidents: update_late_tickets(self._config, drill, deliveries, incidents, now),
                    since=drill.opened_at,
                )
            self._latest_drill = view(self._config, drill, deliveries, now)

    async def _real_pages(self) -> list[Incident]:
        return [incident for incident in await self._database.poll(self._database.open_incidents) if incident.paged_at]

    # --- HTTP endpoints ---

    async def list_drills(self, _: web.Request) -> web.Response:
        """Serve ``GET /v1/fire-drills``: the schedule and the drills, newest first."""
        now = self._clock()
        drills = await self._database.run(self._database.fire_drills, MAX_LISTED)
        shown = [view(self._config, drill, deliveries, now) for drill, deliveries in drills]
        return json_response({**self.view(), "drills": shown})

    async def begin(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/fire-drills``: start a drill now, unless a real page or another drill is open."""
        by = (await json_body(request, StartDrillBody)).by.strip()
        if not by or len(by) > 100 or not by.isprintable():
            raise RequestRejected(422, "bad_value", "give your name as by, in at most 100 characters")
        now = self._clock()
        real_pages = await self._real_pages()
        if real_pages:
            raise RequestRejected(
                409, "real_page", f"{real_pages[0].id} is open; a drill cannot start during a real page"
            )
        latest = await self._database.run(self._database.fire_drills)
        last, _ = latest[0] if latest else (None, [])
        if last is not None and last.state == "open":
            raise RequestRejected(409, "exists", f"{last.id} is running; acknowledge it, or wait until it ends")
        events = start_drill(next_scope(self._config, self._region, last), by, now)
        await self._committer.commit(events)
        return json_response(events[-1].incident.to_json(), 201)

    def view(self) -> dict[str, Any]:
        """Return the ``fire_drill`` field of the status's ``delivery`` section."""
        upcoming = None
        if self._is_scheduled:
            _, upcoming = scheduled_times(self._config, self._clock())
        return {"next_at": upcoming, "objective_seconds": self._config.objective_seconds, "last": self._latest_drill}

    # --- metrics --------------------------------------------------------------------------------------------------------

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics of the newest drill."""
        if self._latest_drill is None:
            return
        yield gauge(
            "cfa_fire_drill_began_at_seconds", "Unix time of the latest drill's start", self._latest_drill["began_at"]
        )
        destinations = self._latest_drill["destinations"]
        seconds = {destination["name"]: destination["seconds"] for destination in destinations}
        in_time = {destination["name"]: destination["in_time"] for destination in destinations}
        yield gauge(
            "cfa_fire_drill_seconds",
            "Delivery time of the latest test page; absent until delivered",
            seconds,
            "destination",
        )
        yield gauge("cfa_fire_drill_in_time", "1 if the latest test page arrived in time", in_time, "destination")
