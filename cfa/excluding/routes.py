"""HTTP endpoints that exclude an incident, undo that, and preview either (shell)."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

import msgspec
from aiohttp import web

from cfa.api.operators import OperatorApi, parse_body
from cfa.engine.engine import Engine
from cfa.excluding.preview import Proposal
from cfa.feeds.port import FeedUnavailable
from cfa.incidents.actions import OperatorAction
from cfa.incidents.exclusions import after_action
from cfa.incidents.incident import Incident
from cfa.incidents.public_updates import is_about_parts
from cfa.reports.generating.customers import record_needed_from
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.model.period import Period
from cfa.services.live import LiveUptime
from cfa.uptime.record import RecordedOutage
from cfa.uptime.scattered import MAX_UNREAD_SECONDS
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.subject import owner_of
from fivenines_core.wire.api_exclusions import Change, ExcludeBody, IncidentExclusions, Preview
from fivenines_core.wire.api_requests import IncidentActionBody
from fivenines_core.wire.exclusion import IncidentExclusion


class _Plan(NamedTuple):
    """An action without its author and reasons, its incident, and the outages that it may concern."""

    action: OperatorAction
    incident: Incident
    outages: list[RecordedOutage]


class ExclusionsApi:
    """Handlers below ``/v1/incidents/ID``. ``was_sent`` says whether a customer has the report of a period."""

    def __init__(
        self,
        engine: Engine,
        uptime: LiveUptime,
        operators: OperatorApi,
        was_sent: Callable[[str, str], bool],
    ) -> None:
        self._engine = engine
        self._uptime = uptime
        self._operators = operators
        self._was_sent = was_sent
        self._renames = engine.config.inventory.renames
        self._computing = asyncio.Lock()

    async def list_exclusions(self, request: web.Request) -> web.Response:
        """Serve ``GET …/exclusions``."""
        incident = await self._incident(request)
        return json_response(IncidentExclusions(exclusions=await self._in_force(incident)))

    async def exclude(self, request: web.Request) -> web.Response:
        """Serve ``POST …/exclude``."""
        body: ExcludeBody = await parse_body(request, ExcludeBody)
        plan = await self._plan(request, "exclude", body.services)
        action = replace(plan.action, by=body.by, text=body.reason, public_reason=body.public_reason.strip())
        # The reason may name the tenant that failed, and would appear on the page of the whole service.
        is_about_some = is_about_parts(plan.incident) or any(outage.is_limited_to_parts for outage in plan.outages)
        if action.public_reason and not action.services and is_about_some:
            problem = f"{action.subject} may concern only some customers, so say whom the public reason is for"
            service = plan.outages[0].service
            raise RequestRejected(
                422, "bad_value", f"{problem}: --for {service}/NAME, or --for {service} for everybody"
            )
        await self._operators.submit(action)
        return await self.list_exclusions(request)

    async def include(self, request: web.Request) -> web.Response:
        """Serve ``POST …/include``, which undoes the exclusions for some services and parts, or all."""
        body: IncidentActionBody = await parse_body(request, IncidentActionBody)
        plan = await self._plan(request, "include", body.services)
        await self._operators.submit(replace(plan.action, by=body.by, text=body.text))
        return await self.list_exclusions(request)

    async def preview(self, request: web.Request) -> web.Response:
        """Serve ``GET …/exclusions/preview?service=&undo=true``."""
        is_undo = request.query.get("undo") == "true"
        plan = await self._plan(request, "include" if is_undo else "exclude", request.query.getall("service", []))
        try:
            async with self._computing:
                changes = await self._changes(plan) if plan.outages else []
        except (FeedUnavailable, ReportFailed) as error:
            raise RequestRejected(502, "not_computed", f"the figures cannot be computed: {error}") from error
        marked = tuple(
            msgspec.structs.replace(each, was_sent=bool(each.customer and self._was_sent(each.customer, each.period)))
            for each in changes
        )
        return json_response(Preview(changes=marked, is_open=plan.incident.state == "open"))

    async def _changes(self, plan: _Plan) -> list[Change]:
        """Compute, in a child process, which figures the planned action would change."""
        config = self._engine.config
        now = self._engine.now()
        # The period is widened, because the estimated downtime of a tenant with few requests, and its last failed
        # requests, may lie a little outside the recorded times.
        proposal = Proposal(
            services=frozenset(self._renames.name(outage.service) for outage in plan.outages),
            start=min(outage.started_at for outage in plan.outages) - MAX_UNREAD_SECONDS,
            end=max(outage.ended_at for outage in plan.outages) + MAX_UNREAD_SECONDS,
            of_incidents=after_action(await self._uptime.incident_exclusions(), plan.action, now),
            of_ledger=await self._uptime.ledger_exclusions(),
        )
        first_day = Period.containing(proposal.start, "day", config.report_zone)
        record = await self._uptime.record(record_needed_from(config, first_day))
        output = await run_in_child("preview", proposal, config, record, now, program="cfa.excluding.jobs")
        return msgspec.json.decode(output, type=list[Change])

    async def _plan(self, request: web.Request, kind: Literal["exclude", "include"], typed: Sequence[str]) -> _Plan:
        """Return what a request amounts to. Raises :class:`RequestRejected` if it could have no effect.

        ``typed`` holds the services or parts (such as ``api/acme``) as the operator wrote them. Empty means all.
        """
        incident = await self._incident(request)
        began_at = incident.earlier[0].first_failure_at if incident.earlier else incident.first_failure_at
        record = await self._uptime.record(began_at - MAX_UNREAD_SECONDS)
        recorded = (outage for by_id in record.outages.values() for outage in by_id.values())
        outages = [outage for outage in recorded if outage.incident == incident.id]

        names = tuple(dict.fromkeys(self._renames.name(counted_form(name)) for name in typed))
        if kind == "exclude":
            _check_excludable(incident, names, {self._renames.name(outage.service) for outage in outages})
        else:
            _check_undoable(incident, names, await self._in_force(incident))
        action = OperatorAction(kind=kind, by="", subject=incident.id, services=names)
        return _Plan(action, incident, outages)

    async def _incident(self, request: web.Request) -> Incident:
        name = request.match_info["id"]
        incident = await self._operators.find_incident(name)
        if incident is None:
            raise RequestRejected(404, "unknown_incident", f"no incident {name} is known; see: fivenines incidents")
        return incident

    async def _in_force(self, incident: Incident) -> tuple[IncidentExclusion, ...]:
        return tuple(each for each in await self._uptime.incident_exclusions() if each.incident == incident.id)


def _check_excludable(incident: Incident, names: Sequence[str], services: set[str]) -> None:
    if not services:
        remedy = "to take a time out of the counts, use: fivenines ledger exclude"
        raise RequestRejected(422, "bad_value", f"{incident.id} has no recorded downtime; {remedy}")
    for name in names:
        if owner_of(name) not in services:
            choices = f"write {', '.join(sorted(services))}, or a part such as {min(services)}/NAME"
            raise RequestRejected(422, "bad_value", f"{incident.id} has no downtime of {name!r}; {choices}")


def _check_undoable(incident: Incident, names: Sequence[str], in_force: Sequence[IncidentExclusion]) -> None:
    if not in_force:
        raise RequestRejected(409, "not_excluded", f"{incident.id} is not excluded")
    excluded_for = [each.service for each in in_force]
    for name in names:
        if name not in excluded_for:
            listed = ", ".join(service or "everybody" for service in excluded_for)
            raise RequestRejected(
                409, "not_excluded", f"{incident.id} is excluded for {listed}, and not for {name} alone"
            )
