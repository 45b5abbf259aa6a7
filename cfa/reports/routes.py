"""HTTP endpoints for availability reports: compute one on demand, or fetch those already written (shell).

A report is computed in a child process, from an :class:`Order`. That of a finished period is then *kept* in memory with
a fingerprint of its inputs (:mod:`cfa.reports.generating.fingerprint`), and is served again while that stays the same.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Hashable
from contextlib import asynccontextmanager
from math import inf
from pathlib import Path
from typing import NamedTuple

import msgspec
from aiohttp import web

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.delivery.sending.time_to_page import summary
from cfa.reports.generating.fingerprint import AROUND_SECONDS, fingerprint_of
from cfa.reports.generating.job_process import Output, ReportFailed, run_in_child
from cfa.reports.generating.order import Order, with_engine_state
from cfa.reports.generating.stored_incidents import load_incidents
from cfa.reports.model.period import Period
from cfa.reports.publishing.edition import Edition, list_editions, media_type
from cfa.reports.publishing.schedule import next_due_at
from cfa.reports.rendering.wording import period_dates
from cfa.reports.revising.baseline import read_check
from cfa.reports.revising.checker import EditionChecker
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.uptime.part_calculator import divided_services
from fivenines_core.io.handover import delaying_reloads
from fivenines_core.io.responses import json_response, parse_timestamp
from fivenines_core.model.part_name import typed_name
from fivenines_core.wire.deployment import RECENT_SECONDS
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import SUM_OF_PARTS, ServiceOrPart, WholeService
from fivenines_core.wire.traffic import OTHER

# The number of requests that may read incidents or outages from the database at once.
MAX_LISTINGS = 2
MAX_WAITING = 32
"""Requests that wait for their turn may take only half of the API's places, so that a page can still be acknowledged."""
MAX_KEPT = 64
MAX_KEPT_BYTES = 32 * 1024 * 1024
GROWING_SECONDS = INTERVAL_SECONDS
"""A report is kept only this long if the next request could prolong one of its runs of failures."""


class _Kept(NamedTuple):
    """A finished period's report, with the fingerprint of its inputs up to the time ``until``."""

    until: float
    fingerprint: bytes
    body: bytes
    expires_at: float = inf


class ReportsApi:
    """Handlers for the report routes. The application's middleware has already checked access."""

    def __init__(
        self, config: CfaConfig, database: EngineDatabase, uptime: LiveUptime, clock: Callable[[], float]
    ) -> None:
        self._config = config
        self._database = database
        self._uptime = uptime
        self._clock = clock
        self._computing = asyncio.Semaphore(1)
        self._listing = asyncio.Semaphore(MAX_LISTINGS)
        self._waiting = asyncio.Semaphore(MAX_WAITING)
        self._kept: dict[Hashable, _Kept] = {}
        self._checker = EditionChecker(config, database, uptime, clock)

    async def close(self) -> None:
        """Cancel the work in the background."""
        await self._checker.close()

    async def compute_report(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/report?week=&service=&group=&public=`` and ``GET /v1/report/scheduled/{id}?week=``."""
        wanted = request.match_info.get("id")
        report = self._scheduled(wanted) if wanted else self._on_demand(request)
        try:
            period = Period.parse(request.query.get("week", ""), report.time_zone)
        except ValueError as error:
            raise web.HTTPBadRequest(text=str(error)) from error
        extra = {}
        # ``content`` is set if the report is public or limited. It must not show all services' times to page.
        if not report.content:
            times_to_page = await self._database.run(self._database.times_to_page, period.start, period.end)
            extra["time_to_page"] = summary(times_to_page)
        body = await self._kept_or_computed(request, "as_json", report, period, extra)
        return web.Response(body=body, content_type="application/json")

    def _scheduled(self, wanted: str) -> ReportConfig:
        for report in self._config.all_reports:
            if report.id == wanted:
                return report
        raise web.HTTPNotFound(
            text="the running configuration has no such report: apply it with `fivenines config reload`"
        )

    def _on_demand(self, request: web.Request) -> ReportConfig:
        """Return the full report, or that of the group or the services and parts in the query."""
        names = tuple(map(typed_name, request.query.getall("service", [])))
        public = request.query.get("public", "false")
        if public not in ("true", "false"):
            raise web.HTTPBadRequest(text="public must be true or false")
        group = request.query.get("group")
        if group is not None and (names or public == "true"):
            raise web.HTTPBadRequest(text="group cannot be combined with service or public")
        if public == "true" and not names:
            raise web.HTTPBadRequest(text="a public report must name what its readers may see; add service=NAME")
        for name in names:
            if not self._can_report(name):
                raise web.HTTPBadRequest(text=f"{str(name)!r} is not a service or part in the running configuration")
        return self._config.default_report.model_copy(
            update={"only": tuple(map(str, names)), "group": group, "public": public == "true"}
        )

    def _can_report(self, name: ServiceOrPart) -> bool:
        inventory = self._config.inventory
        if isinstance(name, WholeService):
            return name.service in inventory.services
        return name.service in divided_services(inventory) and name.name not in (SUM_OF_PARTS, OTHER)

    async def this_week(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/report/this-week?team=&group=``: the running week's page, for all services or some."""
        return await self._page(request, Period.week_of(self._clock(), self._config.default_report.time_zone))

    async def last_week(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/report/last-week?team=&group=``: the same for the week before."""
        zone = self._config.default_report.time_zone
        this_week = Period.week_of(self._clock(), zone)
        return await self._page(request, Period.week_of(this_week.start - 1, zone))

    async def _page(self, request: web.Request, week: Period) -> web.Response:
        report = self._config.default_report.model_copy(update={"group": request.query.get("group")})
        if team := request.query.get("team"):
            if report.group is not None:
                raise web.HTTPBadRequest(text="name either a team or a group")
            teams = self._teams_with_services()
            if team not in teams:
                raise web.HTTPBadRequest(text="that team is unknown or owns no service; /v1/reports lists the teams")
            services = tuple(self._config.inventory.services_of(team))
            report = report.model_copy(update={"title": teams[team], "only": services})
        body = await self._kept_or_computed(request, "as_html", report, week)
        return web.Response(body=body, content_type="text/html", charset="utf-8")

    async def _kept_or_computed(
        self, request: web.Request, job: str, report: ReportConfig, period: Period, *arguments: object
    ) -> bytes:
        """Return the output of a job. It is computed again unless its inputs are the same as last time.

        Only one report is computed at a time, because each reads weeks of stored counts. A kept one need not wait.
        """
        key = (job, report.model_dump_json(), period)
        kept = self._kept.get(key)
        if kept and self._clock() < kept.expires_at:
            async with self._turn(request, self._listing):
                order = await self._order(report, period)
                if kept.fingerprint == await fingerprint_of(order, kept.until, *arguments):
                    return kept.body
        async with self._turn(request, self._computing):
            order = await self._order(report, period)
            # The fingerprint comes first, so that a change during the computation is noticed next time.
            until: float = period.end + AROUND_SECONDS
            fingerprint = await fingerprint_of(order, until, *arguments)
            try:
                # Somebody is waiting. At low priority, a busy machine would take three times as long.
                output: Output = await run_in_child(job, order, *arguments, niceness=0)
            except ReportFailed as error:
                raise web.HTTPBadGateway(text=str(error)) from error
            body, read_until = output
            # There is no fingerprint if the report could change unnoticed. It is then not kept.
            kept = _Kept(until=until, fingerprint=fingerprint, body=body) if fingerprint else None
            if kept and read_until > until:
                kept = await self._with_later_counts(kept, order, read_until, arguments)
        self._kept.pop(key, None)
        if kept:
            self._keep(key, kept)
        return body

    async def _with_later_counts(
        self, kept: _Kept, order: Order, until: float, arguments: tuple[object, ...]
    ) -> _Kept | None:
        """Extend a report's fingerprint to ``until``, the end of the counts that its computation has read.

        A run of failures, or a time without requests, may be followed far beyond the period's end. Return None if the
        inputs have changed during the computation, so that the report must not be kept.
        """
        if kept.fingerprint != await fingerprint_of(order, kept.until, *arguments):
            return None
        if fingerprint := await fingerprint_of(order, until, *arguments):
            return _Kept(until=until, fingerprint=fingerprint, body=kept.body)
        # While a run may be open, the counts were read up to the present. They are not final and have no fingerprint,
        # so the report is kept only briefly.
        return kept._replace(expires_at=self._clock() + GROWING_SECONDS)

    async def _order(self, report: ReportConfig, period: Period) -> Order:
        order = Order(self._config, report, period, self._clock())
        order = await with_engine_state(order, self._database, self._uptime.record)
        try:
            order.audience()  # only the record knows the groups of the past
        except ValueError as error:
            raise web.HTTPBadRequest(text=str(error)) from error
        return order

    def _keep(self, key: Hashable, kept: _Kept) -> None:
        self._kept[key] = kept
        while len(self._kept) > MAX_KEPT or sum(len(each.body) for each in self._kept.values()) > MAX_KEPT_BYTES:
            oldest = next(iter(self._kept))
            del self._kept[oldest]

    @asynccontextmanager
    async def _turn(self, request: web.Request, places: asyncio.Semaphore) -> AsyncIterator[None]:
        """Wait for one of the places, and hold it. Nothing is computed for a caller who has left meanwhile."""
        if self._waiting.locked():
            raise web.HTTPServiceUnavailable(text=f"{MAX_WAITING} reports are already waiting; try again in a minute")
        async with self._waiting, places:
            if request.transport is None:
                raise web.HTTPRequestTimeout(text="the caller has left")
            with delaying_reloads():
                yield

    def _teams_with_services(self) -> dict[str, str]:
        inventory = self._config.inventory
        return {team: title for team, title in inventory.teams.items() if inventory.services_of(team)}

    async def list_incidents(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/report/incidents?since=&until=``: all incidents of a span, in the report's form."""
        since, until = parse_timestamp(request, "since", 0.0), parse_timestamp(request, "until", inf)
        async with self._turn(request, self._listing):
            return json_response(
                {"incidents": await load_incidents(self._database, self._config.inventory, since, until)}
            )

    async def get_record(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/report/outages?since=``: the outages, watched time and planned work behind every uptime."""
        async with self._turn(request, self._listing):
            record = await self._uptime.record(parse_timestamp(request, "since", 0.0))
        # JSON has no infinity, and a service without an entry has the same meaning.
        counted_until = {service: at for service, at in record.parts_counted_until.items() if at < inf}
        services = self._config.inventory.services
        deployments = await self._database.run(self._database.deployments, services, record.since - RECENT_SECONDS, inf)
        record = msgspec.structs.replace(record, parts_counted_until=counted_until, deployments=deployments)
        return json_response(record)

    async def list_reports(self, _: web.Request) -> web.Response:
        """Serve ``GET /v1/reports``: the editions on disk, whether they have changed, and when the next is due."""
        next_at = min((next_due_at(report, self._clock()) for report in self._config.all_reports), default=None)
        editions = await asyncio.to_thread(list_editions, self._config.reports_dir)
        await self._checker.refresh(editions)
        # This is read before the checks, so that an edition whose check ends meanwhile never looks unchanged.
        pending = set(self._checker.pending)
        entries = await asyncio.to_thread(list, (self._entry(edition, pending) for edition in editions))
        return json_response({"next_at": next_at, "reports": entries, "teams": self._teams_with_services()})

    def _entry(self, edition: Edition, pending: Collection[Path]) -> dict[str, object]:
        folder = self._checker.folder_of(edition)
        check = read_check(folder)
        return msgspec.structs.asdict(edition) | {
            "dates": period_dates(Period.parse(edition.period)),
            "revision": check.revision if check else None,
            "is_being_checked": folder in pending,
        }

    async def get_file(self, request: web.Request) -> web.FileResponse:
        """Serve one file of an edition, or its revised page."""
        period = request.match_info["period"]
        name = request.match_info["file"]
        editions = await asyncio.to_thread(list_editions, self._config.reports_dir)
        for edition in (each for each in editions if each.period == period):
            folder = self._checker.folder_of(edition)
            check = await asyncio.to_thread(read_check, folder)
            is_revision = check and check.revision and check.revision.file == name
            if name in edition.files or is_revision:
                return web.FileResponse(folder / name, headers={"Content-Type": media_type(name)})
        raise web.HTTPNotFound(text="no such report or file: /v1/reports lists them")
