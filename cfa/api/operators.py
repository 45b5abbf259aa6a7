"""HTTP endpoints for operators: acknowledge, annotate or resolve incidents, and manage mutes (shell).

Each request becomes an action that the engine's loop applies and stores before the response is sent. See
``docs/reference/api.md``.
"""

import secrets
import ssl
import time
from collections import deque
from dataclasses import asdict, replace
from typing import Any

import msgspec
from aiohttp import web

from cfa.api.mute_names import NameCheck
from cfa.api.parameters import parse_time, team_services
from cfa.engine.engine import Engine
from cfa.feeds.port import FeedUnavailable
from cfa.feeds.window_exclusion import shorten_exclusion
from cfa.incidents.actions import ActionKind, ActionRejection, OperatorAction, RecordedAction
from cfa.incidents.clean_texts import with_clean_texts
from cfa.incidents.incident import Incident
from cfa.incidents.search import names_part
from cfa.incidents.silence import EndedOccurrence, Mute, MuteKind, validate_mute
from cfa.incidents.team_mutes import with_members, with_needs
from cfa.messages.message import MessageContext
from cfa.messages.view import incident_view, message_view
from cfa.state.database import EngineDatabase
from fivenines_core.io.responses import RequestRejected, json_body, json_response, rejecting_bad_values
from fivenines_core.model.groups import titles_in, unknown_group
from fivenines_core.model.part_name import typed_name
from fivenines_core.model.part_scopes import stored_scope, with_services_of_parts
from fivenines_core.model.time_zones import canonical_time_zone
from fivenines_core.wire.api_requests import IncidentActionBody, MuteBody, RetractBody

MAX_ACTIONS_PER_MINUTE = 120
STATUS_BY_REASON = {
    "unknown_incident": 404,
    "unknown_silence": 404,
    "closed": 409,
    "not_open": 409,
    "exists": 409,
    "too_many": 429,
    "bad_value": 422,
    "catching_up": 503,
    "cannot_store": 503,
}


class OperatorApi:
    """Handlers for operator actions, and for listing mutes and past actions."""

    def __init__(
        self, engine: Engine, database: EngineDatabase, names: NameCheck, ledger_tls: ssl.SSLContext | None
    ) -> None:
        self._engine = engine
        self._database = database
        self.names = names
        self._ledger_tls = ledger_tls
        self._recent_actions: deque[float] = deque()

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the operator routes to ``router``."""
        for kind in ("acknowledge", "note", "retract", "resolve"):
            router.add_post(f"/v1/incidents/{{id}}/{kind}", self._act_on_incident)
        for kind in ("silences", "maintenance"):
            router.add_get(f"/v1/{kind}", self._list_mutes)
            router.add_post(f"/v1/{kind}", self._create_mute)
            router.add_delete(f"/v1/{kind}/{{id}}", self._expire_mute)
        router.add_get("/v1/actions", self._list_actions)

    async def admit(self, request: web.Request) -> None:
        """Read an action's body and count it against the rate limit. Raises :class:`RequestRejected` if it exceeds a limit."""
        try:
            await request.read()
        except web.HTTPRequestEntityTooLarge as error:
            raise RequestRejected(413, "oversized", f"the body exceeds {request.client_max_size} bytes") from error
        now = time.monotonic()
        while self._recent_actions and now - self._recent_actions[0] > 60:
            self._recent_actions.popleft()
        if len(self._recent_actions) >= MAX_ACTIONS_PER_MINUTE:
            raise RequestRejected(429, "too_many", f"at most {MAX_ACTIONS_PER_MINUTE} actions a minute are allowed")
        self._recent_actions.append(now)

    async def _act_on_incident(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/incidents/ID/acknowledge``, ``…/note``, ``…/retract`` and ``…/resolve``."""
        kind: ActionKind = request.path.rsplit("/", 1)[1]  # type: ignore[assignment]  # the routes allow no other value
        body = await parse_body(request, RetractBody if kind == "retract" else IncidentActionBody)
        update = body.update if kind == "retract" else None
        name = request.match_info["id"]
        services = body.services
        if services and (incident := await self.find_incident(name)):
            services = tuple(dict.fromkeys(_name_of_alert(incident, typed) for typed in services))
        action = OperatorAction(kind=kind, by=body.by, object_id=name, text=body.text, services=services, update=update)
        await self.submit(action)
        return json_response(await self.incident_json(name) or {})

    async def find_incident(self, incident_id: str) -> Incident | None:
        """Return one incident in its current state, or None."""
        live = next((each for each in self._engine.evaluator.incidents() if each.id == incident_id), None)
        return live or await self._database.run(self._database.incident, incident_id)

    async def known_incident(self, name: str) -> Incident:
        """Return one incident in its current state. Raises ``RequestRejected`` if there is none of that name."""
        incident = await self.find_incident(name)
        if incident is None:
            raise RequestRejected(404, "unknown_incident", f"no incident {name} is known; see: fivenines incidents")
        return incident

    async def incident_json(self, incident_id: str) -> dict[str, Any] | None:
        """Return one incident in its current state, with its ``message``; None if there is no such incident."""
        incident = await self.find_incident(incident_id)
        if incident is None:
            return None
        config = self._engine.config
        context = MessageContext(config.console_url, config.inventory)
        return incident_view(incident, config.inventory) | message_view(incident, context, self._engine.now())

    async def _create_mute(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/silences`` and ``/v1/maintenance``."""
        body = await parse_body(request, MuteBody)
        kind = _mute_kind(request)
        mute = self._build_mute(body, kind)
        config = self._engine.config
        # If the window's downtime is excluded, it records which services need the ones under maintenance.
        mute = with_needs(mute, config.inventory, config.region)
        existing = self._mutes.get(mute.id)
        if existing is not None and body.id is not None:
            return json_response(_mute_json(existing, self._engine.now()))  # a retry after a lost response
        if problem := validate_mute(mute, self._engine.now()):
            raise RequestRejected(422, "bad_value", problem)
        warnings = await self.names.check(mute.scope) if body.check_names else []
        if not body.dry_run:
            await self.submit(OperatorAction(kind="mute", by=body.by, object_id=mute.id, text=body.comment, mute=mute))
        created = _mute_json(mute, self._engine.now()) | {"warnings": warnings}
        return json_response(created, 200 if body.dry_run else 201)

    def _build_mute(self, body: MuteBody, kind: MuteKind) -> Mute:
        now = self._engine.now()
        starts_at = now if body.starts_at is None else body.starts_at
        if (body.ends_at is None) == (body.for_seconds is None):
            raise RequestRejected(422, "bad_value", "give the end as ends_at or for_seconds")
        ends_at = body.ends_at if body.ends_at is not None else starts_at + (body.for_seconds or 0.0)
        if kind == "silence" and not body.scope:
            raise RequestRejected(422, "bad_value", "give a scope to mute; for the whole region, use region=NAME")
        typed = dict(body.scope)
        groups = self._groups_in(typed)
        teams = self._teams_in(typed) if "team" in typed else []
        if groups or teams:
            del typed["group" if groups else "team"]
        with rejecting_bad_values(422):
            scope = stored_scope(typed)
            zone = (
                canonical_time_zone(body.time_zone or self._engine.config.inventory.time_zone) if body.repeat else None
            )
        mute = Mute(
            id=body.id or f"{kind[0]}-{secrets.token_hex(4)}",
            kind=kind,
            # Windows are looked up by service, so one on a part must name the part's service too.
            scope=with_services_of_parts(scope) if kind == "maintenance" else scope,
            operations=body.operations,
            severity=body.severity,
            starts_at=starts_at,
            ends_at=ends_at,
            author=body.by,
            comment=body.comment,
            exclude=body.exclude,
            exclusion=body.exclusion,
            repeat=body.repeat,
            time_zone=zone,
            public_message=body.public_message.strip(),
        )
        return with_members(mute, teams, groups, self._engine.config.inventory) if teams or groups else mute

    def _groups_in(self, scope: dict[str, str]) -> list[str]:
        """Return the groups of services that a new mute's scope names, or raise :class:`RequestRejected`."""
        groups = self._engine.config.inventory.groups()
        titles = titles_in(scope["group"], groups) if "group" in scope else []
        if unknown := [title for title in titles if title not in groups]:
            if self._engine.config.table_groups:  # the key can also name a group of tables, which need not exist yet
                return []
            raise RequestRejected(422, "bad_value", unknown_group(unknown[0], groups))
        if titles and ("service" in scope or "team" in scope):
            raise RequestRejected(422, "bad_value", "a scope has only one of group, team and service; add one for each")
        return titles

    def _teams_in(self, scope: dict[str, str]) -> list[str]:
        """Return the teams that a new mute's scope names, or raise :class:`RequestRejected`."""
        if "service" in scope:
            raise RequestRejected(422, "bad_value", "a scope has either team or service; add one for each")
        teams = [team.strip() for team in scope["team"].split(",")]
        names = [name for team in teams for name in team_services(self._engine.config.inventory, team, 422)]
        if not names:
            raise RequestRejected(422, "bad_value", f"team {scope['team']} owns no service; name the services instead")
        return teams

    async def _expire_mute(self, request: web.Request) -> web.Response:
        """Serve ``DELETE /v1/silences/ID`` and ``/v1/maintenance/ID``. ``?by=`` names the operator."""
        name, kind = request.match_info["id"], _mute_kind(request)
        if name not in self._mutes or self._mutes[name].kind != kind:
            raise RequestRejected(404, "unknown_silence", f"there is no {kind} {name}")
        mute, by = self._mutes[name], request.query.get("by", "")
        if "occurrence" in request.query:
            await self._end_occurrence(mute, parse_time(request, "occurrence") or 0.0, by)
        else:
            if mute.exclusion is not None and request.query.get("exclusion") == "shorten":
                await self._shorten_exclusion(mute, by)
            await self.submit(OperatorAction(kind="expire", by=by, object_id=name))
        return json_response(_mute_json(self._mutes[name], self._engine.now()))

    async def _end_occurrence(self, mute: Mute, start: float, by: str) -> None:
        """End or cancel the window of a series that begins at ``start``. The others stay."""
        now = self._engine.now()
        window = mute.window(max(now, start))
        if not mute.repeat or abs(window.starts_at - start) >= 1:
            raise RequestRejected(409, "closed", f"{mute.id} has no current or coming repetition with this start")
        ended = (*mute.ended_occurrences, EndedOccurrence(starts_at=window.starts_at, ended_at=now))
        revised = replace(mute, ended_occurrences=ended, revision=mute.revision + 1)
        await self.submit(
            OperatorAction(kind="mute", by=by, object_id=mute.id, text="ended one occurrence", mute=revised)
        )

    async def _shorten_exclusion(self, mute: Mute, by: str) -> None:
        """Let a window's exclusion in the ledger end now. If that fails, the window must not end without it."""
        config, ends_at = self._engine.config, min(self._engine.now(), mute.over_at)
        try:
            for url in config.ledger_urls:
                await shorten_exclusion(
                    url, config.collector_token_file, self._ledger_tls, mute, ends_at=ends_at, by=by
                )
        except FeedUnavailable as error:  # on separate machines, the engine's token may allow only reading
            detail = f"{error}. To end the window, run: fivenines maintenance expire {mute.id}"
            raise RequestRejected(503, "cannot_store", detail) from error

    async def _list_mutes(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/silences`` and ``/v1/maintenance``. ``?state=all`` includes expired ones."""
        kind, now = _mute_kind(request), self._engine.now()
        everything = request.query.get("state", "active") == "all"
        mutes = [mute for mute in self._mutes.values() if mute.kind == kind and (everything or now < mute.over_at)]
        key = "silences" if kind == "silence" else "maintenance"
        return json_response({key: [_mute_json(mute, now) for mute in mutes]})

    async def _list_actions(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/actions?since=EPOCH``: the journal of operator actions, newest first."""
        try:
            since = float(request.query.get("since", 0.0))
        except ValueError as error:
            raise RequestRejected(400, "bad_value", "since must be a number of seconds since 1970") from error
        journal = await self._database.run(self._database.newest_actions, since)
        return json_response(
            {
                "actions": [
                    {"number": entry.number, "at": entry.at, **msgspec.to_builtins(entry.action)} for entry in journal
                ]
            }
        )

    @property
    def _mutes(self) -> dict[str, Mute]:
        return self._engine.evaluator.triage.mutes

    async def submit(self, action: OperatorAction) -> RecordedAction:
        """Apply and store an action, or raise :class:`RequestRejected`."""
        result = await self._engine.act(with_clean_texts(action))
        if isinstance(result, ActionRejection):
            raise RequestRejected(STATUS_BY_REASON[result.reason], result.reason, result.detail)
        return result


def _mute_json(mute: Mute, at: float) -> dict[str, Any]:
    window = mute.window(at)
    next_window = {"starts_at": window.starts_at, "ends_at": window.ends_at} if at < mute.over_at else None
    return asdict(mute) | {"in_force": mute.is_active(at), "next": next_window, "warnings": []}


async def parse_body(request: web.Request, kind: type[Any]) -> Any:
    """Decode a JSON body. Forms and plain text are rejected, because any web page can send them cross-site."""
    if request.content_type != "application/json":
        raise RequestRejected(415, "not_json", "send JSON, with Content-Type: application/json")
    return await json_body(request, kind)


def _mute_kind(request: web.Request) -> MuteKind:
    return "silence" if request.path.startswith("/v1/silences") else "maintenance"


def _name_of_alert(incident: Incident, typed: str) -> str:
    """Return the service of a failing part, because it has one alert for all its parts. Any other name stays as it is."""
    name = typed_name(typed)
    return name.service if names_part(incident, name) else typed
