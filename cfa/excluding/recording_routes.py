"""HTTP endpoints that record a time as downtime, as idle, vouched for or explained, undo that, and preview either (shell)."""

from collections.abc import Sequence
from functools import partial
from math import ceil, floor, inf, isfinite

from aiohttp import web
from msgspec import structs

from cfa.api.operators import OperatorApi, parse_body
from cfa.api.parameters import parse_time
from cfa.engine.engine import Engine
from cfa.excluding.computing import Computer
from cfa.excluding.outages import recorded_for
from cfa.excluding.silent_services import on_the_same_logs
from cfa.incidents.actions import OperatorAction
from cfa.incidents.recorded_times import ACTION_OF_KIND, recorded_after
from cfa.services.live import LiveUptime
from cfa.uptime.part_calculator import divided_services
from cfa.uptime.record import RETENTION_SECONDS
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.outage_id import OutageTime, record_id
from fivenines_core.model.part_name import typed_name
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_exclusions import Preview
from fivenines_core.wire.part import ServiceOrPart, WholeService
from fivenines_core.wire.recorded_times import (
    OwnTime,
    RecordBody,
    RecordedKind,
    RecordedTime,
    RecordedTimes,
    RecordingChoices,
)


class RecordingApi:
    """Handlers for recorded times."""

    def __init__(
        self, engine: Engine, uptime: LiveUptime, operators: OperatorApi, computer: Computer, history: TermsHistory
    ) -> None:
        self._engine = engine
        self._history = history
        self._uptime = uptime
        self._operators = operators
        self._computer = computer
        self._inventory = engine.config.inventory

    async def list_recorded(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/recorded-times?service=``."""
        recorded = await self._in_force()
        if typed := request.query.get("service"):
            recorded = recorded_for(OutageTime(self._current(typed), -inf, inf), recorded, self._inventory.renames)
        return json_response(RecordedTimes(recorded=tuple(recorded)))

    async def record(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/recorded-times``. Repeating a request replaces the reasons, and adds no downtime."""
        body: RecordBody = await parse_body(request, RecordBody)
        action = self._recording(body)
        if body.kind in ("idle", "vouched"):
            await self._refuse_to_replace_downtime(action)
        await self._operators.submit(action)
        return json_response(await self._with_id(action.object_id), 201)

    async def preview(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/recorded-times/preview?service=&start=&end=&own_time=``."""
        start = parse_time(request, "start")
        end = parse_time(request, "end")
        if start is None or end is None:
            raise RequestRejected(422, "bad_value", "give the start and the end of the downtime")
        try:
            own_times = tuple(map(OwnTime.parse, request.query.getall("own_time", [])))
        except ValueError as error:
            raise RequestRejected(422, "bad_value", "write own_time as START,END,NAME") from error
        names = tuple(request.query.getall("service", []))
        action = self._recording(
            RecordBody(by="", reason="", services=names, start=start, end=end, own_times=own_times)
        )
        times = [OutageTime(each.about, each.start, each.end) for each in recorded_after([], action, at=0.0)]
        return json_response(Preview(changes=await self._computer.changes(action, times)))

    async def choices(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/recorded-times/choices?service=&start=&end=``."""
        start = parse_time(request, "start")
        end = parse_time(request, "end")
        named = {self._current(typed).service for typed in request.query.getall("service", [])}
        neighbours = on_the_same_logs(self._inventory, named)
        silent: list[str] = []
        if neighbours and start is not None and end is not None:
            now = self._engine.now()
            silent = await self._computer.silent_services(min(max(start, now - RETENTION_SECONDS), now), min(end, now))
        services = tuple(sorted(filter(partial(_has_uptime, self._inventory), self._inventory.services)))
        silent_too = tuple(sorted(neighbours.intersection(silent)))
        return json_response(
            RecordingChoices(services=services, with_requests=self._with_requests(), silent_too=silent_too)
        )

    async def undo(self, request: web.Request) -> web.Response:
        """Serve ``DELETE /v1/recorded-times/ID?by=&service=``, for some of its parts or for all."""
        action, _ = await self._undoing(request)
        await self._operators.submit(structs.replace(action, by=request.query.get("by", "")))
        return json_response(await self._with_id(action.object_id))

    async def preview_undo(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/recorded-times/ID/preview?service=``."""
        action, undone = await self._undoing(request)
        times = [OutageTime(each.about, each.start, each.end) for each in undone if each.kind == "downtime"]
        return json_response(Preview(changes=await self._computer.changes(action, times)))

    def _recording(self, body: RecordBody) -> OperatorAction:
        """Return the one action that records a time for all its services. Raises :class:`RequestRejected`."""
        typed = body.services
        if body.kind == "idle" and not typed:
            typed = self._with_requests()
        names = tuple(dict.fromkeys(map(self._current, typed)))
        if not names:
            raise RequestRejected(422, "bad_value", "name a service, or some of its tenants, such as api or api/acme")
        _check_times(body.kind, body.start, body.end, self._engine.now())
        then = self._history.inventory_during(self._inventory, -inf, body.end)  # it has removed services too
        for name in names:
            _check_name(body.kind, name, names, self._inventory if name.service in self._inventory.services else then)
        # The order of the names must not matter, or the same request could be recorded twice.
        first_service = min(name.service for name in names)
        return OperatorAction(
            kind=ACTION_OF_KIND[body.kind],
            by=body.by,
            object_id=record_id(body.kind, first_service, body.start, body.end),
            text=body.reason,
            public_reason=body.public_reason.strip(),
            services=tuple(map(str, names)),
            own_times=tuple(self._checked_time(body.kind, own, names) for own in body.own_times),
        )

    def _checked_time(self, kind: RecordedKind, own: OwnTime, names: Sequence[ServiceOrPart]) -> OwnTime:
        """Return a service's own time in whole seconds, like that in an id, and under its current name."""
        name = self._current(own.service)
        if name not in names:
            raise RequestRejected(422, "bad_value", f"{own.service!r} has a time of its own, but is not named")
        _check_times(kind, own.start, own.end, self._engine.now())
        return OwnTime(str(name), floor(own.start), ceil(own.end))

    def _with_requests(self) -> tuple[str, ...]:
        counted = (name for name, service in self._inventory.services.items() if service.part_labels)
        return tuple(sorted(filter(partial(_has_uptime, self._inventory), counted)))

    async def _refuse_to_replace_downtime(self, action: OperatorAction) -> None:
        """Refuse a record that would take the place of recorded downtime, since nobody has seen a preview of that."""
        for each in (await self._with_id(action.object_id)).recorded:
            if each.kind == "downtime" and action.names(each.id, each.service):
                problem = f"that time is recorded as downtime; undo that first: fivenines downtime undo {each.id}"
                raise RequestRejected(409, "already_recorded", problem)

    async def _undoing(self, request: web.Request) -> tuple[OperatorAction, list[RecordedTime]]:
        """Return an action without its author, and the records that it takes back. Raises :class:`RequestRejected`."""
        name = request.match_info["id"]
        recorded = (await self._with_id(name)).recorded
        if not recorded:
            raise RequestRejected(404, "not_recorded", f"no time is recorded as {name}; see: fivenines downtime list")
        names = tuple(str(self._current(typed)) for typed in request.query.getall("service", []))
        recorded_names = [each.service for each in recorded]
        for each in names:
            if each not in recorded_names:
                problem = f"{name} is recorded for {', '.join(recorded_names)}, and not for {each} alone"
                raise RequestRejected(409, "not_recorded", problem)
        action = OperatorAction(kind="undo_record", by="", object_id=name, services=names)
        return action, [each for each in recorded if action.names(each.id, each.service)]

    def _current(self, typed: str) -> ServiceOrPart:
        return self._inventory.renames.of(typed_name(typed))

    async def _in_force(self) -> list[RecordedTime]:
        return sorted(await self._uptime.recorded_times(), key=lambda each: -each.start)

    async def _with_id(self, name: str) -> RecordedTimes:
        return RecordedTimes(recorded=tuple(each for each in await self._in_force() if each.id == name))


def _check_name(kind: RecordedKind, name: ServiceOrPart, names: Sequence[ServiceOrPart], inventory: Inventory) -> None:
    service = name.service
    if service not in inventory.services:
        raise RequestRejected(404, "unknown_service", f"no service is called {service!r}")
    if not _has_uptime(inventory, service):
        raise RequestRejected(422, "bad_value", f"{service} has no uptime, since it has no checks and no traffic")
    if isinstance(name, WholeService):
        return
    if WholeService(service) in names:
        raise RequestRejected(422, "bad_value", f"{service} includes {name}; name only one of them")
    if kind == "vouched":
        raise RequestRejected(422, "bad_value", f"only a whole service can be vouched for; name {service} alone")
    if service not in divided_services(inventory) or not name.name:
        raise RequestRejected(404, "unknown_service", f"no service or part is called {str(name)!r}")


def _has_uptime(inventory: Inventory, service: str) -> bool:
    return bool(inventory.services[service].checks) or inventory.has_traffic_alert(service)


def _check_times(kind: RecordedKind, start: float, end: float, now: float) -> None:
    if not (isfinite(start) and isfinite(end) and start < end):
        raise RequestRejected(422, "bad_value", "the end must be after the start")
    if kind in ("downtime", "vouched") and end > now:
        raise RequestRejected(422, "bad_value", "the end lies in the future; record the time once it is over")
    if end > now + RETENTION_SECONDS:
        raise RequestRejected(422, "bad_value", "the end is too far ahead; check its year")
    if start < now - RETENTION_SECONDS:
        days = RETENTION_SECONDS / DAY_SECONDS
        raise RequestRejected(422, "bad_value", f"the start is too long ago; figures are kept for {days:.0f} days")
