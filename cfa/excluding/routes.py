"""HTTP endpoints that list outages, exclude one or an incident, undo that, and preview either (shell)."""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from aiohttp import web
from msgspec import structs

from cfa.api.operators import OperatorApi, parse_body
from cfa.api.parameters import parse_time
from cfa.engine.engine import Engine
from cfa.excluding.computing import Computer
from cfa.incidents.actions import OperatorAction
from cfa.incidents.public_updates import is_about_parts
from cfa.reports.model.period import Period
from cfa.services.live import LiveUptime
from cfa.uptime.part_calculator import divided_services
from cfa.uptime.record import RETENTION_SECONDS, FailingTime, RecordedOutage
from fivenines_core.io.responses import RequestRejected, json_response, rejecting_bad_values
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.late_counts import MAX_UNREAD_SECONDS
from fivenines_core.model.outage_id import OutageTime, parse_outage_id
from fivenines_core.model.part_name import typed_name
from fivenines_core.wire.api_exclusions import ExcludeBody, IncidentExclusions, Preview
from fivenines_core.wire.api_requests import IncidentActionBody
from fivenines_core.wire.exclusion import IncidentExclusion
from fivenines_core.wire.part import Part, ServiceOrPart, WholeService


class _Target(NamedTuple):
    """An incident or an outage, with the ``times`` in which each of its services, or its one part, failed."""

    id: str
    times: list[OutageTime]
    may_spare_parts: bool
    """True if it may have hit only some of a service's tenants or routes."""
    is_open: bool = False


class ExclusionsApi:
    """Handlers for outages and exclusions."""

    def __init__(self, engine: Engine, uptime: LiveUptime, operators: OperatorApi, computer: Computer) -> None:
        self._engine = engine
        self._uptime = uptime
        self._operators = operators
        self._computer = computer
        self._renames = engine.config.inventory.renames

    async def list_outages(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/outages?service=&period=&since=&until=``. The default is the last 30 days."""
        end = self._engine.now()
        start = end - BUDGET_SECONDS
        if typed := request.query.get("period"):
            with rejecting_bad_values(400):
                period = Period.parse(typed, self._engine.config.report_zone)
            start, end = period.start, period.end
        about = typed_name(request.query.get("service", ""))
        asked = OutageTime(about, parse_time(request, "since") or start, parse_time(request, "until") or end)
        return await self._outages(asked)

    async def get_outage(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/outages/ID``: whatever downtime lies in that outage's time by now."""
        outage = parse_outage_id(request.match_info["id"])
        if outage is None:
            raise RequestRejected(404, "unknown_outage", "this is no outage's id; see: fivenines incidents outages")
        return await self._outages(outage)

    async def _outages(self, asked: OutageTime) -> web.Response:
        body = await self._computer.outages(self._checked(asked))
        return web.Response(body=body, content_type="application/json")

    def _checked(self, asked: OutageTime) -> OutageTime:
        """Return the portion of a time that is on record, under the current name. Raises :class:`RequestRejected`."""
        inventory = self._engine.config.inventory
        about = self._renames.of(asked.about)
        known = divided_services(inventory) if isinstance(about, Part) else inventory.services
        if about.service not in known:
            raise RequestRejected(404, "unknown_service", f"no service or part is called {str(about)!r}")
        now = self._engine.now()
        start = max(asked.start, now - RETENTION_SECONDS)
        end = min(asked.end, now)
        if start >= end:
            raise RequestRejected(404, "unknown_outage", "nothing is on record for that time")
        return OutageTime(about, start, end)

    async def list_exclusions(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/incidents/ID/exclusions``. Here and below, the id may be that of an outage."""
        name = request.match_info["id"]
        if not parse_outage_id(name):
            await self._operators.known_incident(name)  # an unknown one is refused
        return json_response(IncidentExclusions(exclusions=await self._in_force(name)))

    async def exclude(self, request: web.Request) -> web.Response:
        """Serve ``POST …/exclude``."""
        body: ExcludeBody = await parse_body(request, ExcludeBody)
        target = await self._target(request)
        action = await self._action(target, "exclude", body.services)
        action = structs.replace(action, by=body.by, text=body.reason, public_reason=body.public_reason.strip())
        # The reason may name the tenant that failed, and would appear on the page of the whole service.
        if action.public_reason and not body.services and target.may_spare_parts:
            problem = f"{action.object_id} may concern only some customers, so say whom the public reason is for"
            service = target.times[0].about.service
            raise RequestRejected(
                422, "bad_value", f"{problem}: --for {service}/NAME, or --for {service} for everybody"
            )
        await self._operators.submit(action)
        return await self.list_exclusions(request)

    async def include(self, request: web.Request) -> web.Response:
        """Serve ``POST …/include``, which undoes the exclusions for some services and parts, or all."""
        body: IncidentActionBody = await parse_body(request, IncidentActionBody)
        action = await self._action(await self._target(request), "include", body.services)
        await self._operators.submit(structs.replace(action, by=body.by, text=body.text))
        return await self.list_exclusions(request)

    async def preview(self, request: web.Request) -> web.Response:
        """Serve ``GET …/exclusions/preview?service=&undo=true``."""
        is_undo = request.query.get("undo") == "true"
        target = await self._target(request)
        action = await self._action(target, "include" if is_undo else "exclude", request.query.getall("service", []))
        return json_response(
            Preview(changes=await self._computer.changes(action, target.times), is_open=target.is_open)
        )

    async def _action(
        self, target: _Target, kind: Literal["exclude", "include"], typed: Sequence[str]
    ) -> OperatorAction:
        """Return an action without its author and reasons. Raises :class:`RequestRejected` if it could have no effect.

        ``typed`` holds the services or parts (such as ``api/acme``) as the operator wrote them. Empty means all.
        """
        names = tuple(dict.fromkeys(self._renames.of(typed_name(name)) for name in typed))
        if kind == "exclude":
            _check_excludable(target, names)
        else:
            _check_undoable(target, names, await self._in_force(target.id))
        if kind == "exclude" and not names and parse_outage_id(target.id):
            names = (target.times[0].about,)  # nothing else that failed in the outage's time is excluded
        return OperatorAction(kind=kind, by="", object_id=target.id, services=tuple(map(str, names)))

    async def _target(self, request: web.Request) -> _Target:
        """Return the outage or the incident whose id is in the request's path. Raises :class:`RequestRejected`."""
        name = request.match_info["id"]
        if outage := parse_outage_id(name):
            outage = self._checked(outage)
            is_divided = outage.about.service in divided_services(self._engine.config.inventory)
            has_parts = is_divided and isinstance(outage.about, WholeService)
            return _Target(name, [outage], may_spare_parts=has_parts)

        incident = await self._operators.known_incident(name)
        # The record has the incident's outages of checks, and the times in which its real requests failed.
        began_at = incident.earlier[0].first_failure_at if incident.earlier else incident.first_failure_at
        record = await self._uptime.record(began_at - MAX_UNREAD_SECONDS)
        outages = [each for by_id in record.outages.values() for each in by_id.values() if each.incident == name]
        failing = [each for by_id in record.failing_times.values() for each in by_id.values() if each.incident == name]
        recorded: list[RecordedOutage | FailingTime] = [*outages, *failing]
        times = [
            OutageTime(self._renames.of(WholeService(each.service)), each.started_at, each.ended_at)
            for each in recorded
        ]
        names_parts = any(each.parts for each in failing)
        return _Target(
            name, times, may_spare_parts=names_parts or is_about_parts(incident), is_open=incident.state == "open"
        )

    async def _in_force(self, name: str) -> tuple[IncidentExclusion, ...]:
        return tuple(each for each in await self._uptime.incident_exclusions() if each.incident == name)


def _check_excludable(target: _Target, names: Sequence[ServiceOrPart]) -> None:
    failed = sorted({each.about for each in target.times}, key=str)
    if not failed:
        remedy = "to take a time out of the counts, use: fivenines ledger exclude"
        raise RequestRejected(422, "bad_value", f"{target.id} has no recorded downtime; {remedy}")
    for name in names:
        if not any(each.covers(name) for each in failed):
            choices = ", ".join(map(str, failed))
            if isinstance(failed[0], WholeService):
                choices += f", or a part such as {failed[0]}/NAME"
            raise RequestRejected(422, "bad_value", f"{target.id} has no downtime of {str(name)!r}; write {choices}")


def _check_undoable(target: _Target, names: Sequence[ServiceOrPart], in_force: Sequence[IncidentExclusion]) -> None:
    if not in_force:
        remedy = f"see: fivenines incidents show {target.id}"
        raise RequestRejected(409, "not_excluded", f"{target.id} is not excluded; {remedy}")
    excluded_for = [each.service for each in in_force]
    for name in names:
        if str(name) not in excluded_for:
            listed = ", ".join(service or "everybody" for service in excluded_for)
            raise RequestRejected(
                409, "not_excluded", f"{target.id} is excluded for {listed}, and not for {name} alone"
            )
