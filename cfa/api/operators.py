"""HTTP endpoints for operators: acknowledge, annotate or resolve incidents, and manage mutes (shell).

A mute is a silence or a maintenance window. Each request becomes an action that the engine's loop applies and stores
before the response is sent. See ``docs/reference/api.md``.
"""

import secrets
import time
from collections import deque
from dataclasses import asdict
from typing import Any

import msgspec
from aiohttp import web

from cfa.engine.engine import Engine
from cfa.engine.state.database import StateStore
from cfa.incidents.actions import Action, ActionKind, Recorded, Refusal
from cfa.incidents.incident import Severity
from cfa.incidents.recurrence import Repeat, zone_named
from cfa.incidents.silence import Mute, MuteKind
from fivenines_core.io.responses import Refused, json_answer, json_body

ACTIONS_A_MINUTE_MOST = 120
STATUS = {
    "unknown_incident": 404,
    "unknown_silence": 404,
    "closed": 409,
    "not_open": 409,
    "exists": 409,
    "too_many": 429,
    "bad_value": 422,
    "catching_up": 503,
}


class Said(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for acknowledging, annotating or manually resolving an incident."""

    by: str
    text: str = ""


class Wanted(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The request body for a new silence or maintenance window. An ``id`` makes the request idempotent."""

    by: str
    scope: dict[str, str] = {}
    ends_at: float | None = None
    for_seconds: float | None = None
    starts_at: float | None = None
    operations: tuple[str, ...] = ()
    severity: Severity = "page"
    comment: str = ""
    exclusion: int | None = None
    id: str | None = None
    repeat: Repeat | None = None
    time_zone: str | None = None


class OperatorApi:
    """Handlers for operator actions, and for listing mutes and past actions."""

    def __init__(self, engine: Engine, store: StateStore) -> None:
        self._engine = engine
        self._store = store
        self._lately: deque[float] = deque()

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the operator routes to ``router``."""
        for kind in ("acknowledge", "note", "resolve"):
            router.add_post(f"/v1/incidents/{{id}}/{kind}", self._about_incident)
        for kind in ("silences", "maintenance"):
            router.add_get(f"/v1/{kind}", self._listed)
            router.add_post(f"/v1/{kind}", self._mute)
            router.add_delete(f"/v1/{kind}/{{id}}", self._expire)
        router.add_get("/v1/actions", self._journal)

    async def admit(self, request: web.Request) -> None:
        """Read an action's body and count it against the rate limit. Raises :class:`Refused` if it exceeds a limit."""
        try:
            await request.read()
        except web.HTTPRequestEntityTooLarge as error:
            raise Refused(413, "oversized", f"at most {request.client_max_size} bytes") from error
        now = time.monotonic()
        while self._lately and now - self._lately[0] > 60:
            self._lately.popleft()
        if len(self._lately) >= ACTIONS_A_MINUTE_MOST:
            raise Refused(429, "too_many", f"at most {ACTIONS_A_MINUTE_MOST} actions a minute")
        self._lately.append(now)

    async def _about_incident(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/incidents/ID/acknowledge``, ``…/note`` and ``…/resolve``."""
        body = await _body(request, Said)
        kind: ActionKind = request.path.rsplit("/", 1)[1]  # type: ignore[assignment]  # the routes allow no other value
        await self._do(Action(kind=kind, by=body.by, subject=request.match_info["id"], text=body.text))
        return json_answer(await self._incident(request.match_info["id"]))

    async def _incident(self, name: str) -> dict[str, Any]:
        live = next((candidate for candidate in self._engine.judge.incidents() if candidate.id == name), None)
        incident = live or await self._store.run(self._store.incident, name)
        return {} if incident is None else incident.to_json()

    async def _mute(self, request: web.Request) -> web.Response:
        """Serve ``POST /v1/silences`` and ``/v1/maintenance``."""
        body = await _body(request, Wanted)
        kind = _kind(request)
        mute = self._made(body, kind)
        existing = self._mutes.get(mute.id)
        if existing is not None and body.id is not None:
            return json_answer(_shown(existing, self._engine.now()))  # a retry after a lost response
        await self._do(Action(kind="mute", by=body.by, subject=mute.id, text=body.comment, mute=mute))
        return json_answer(_shown(mute, self._engine.now()), 201)

    def _made(self, wanted: Wanted, kind: MuteKind) -> Mute:
        now = self._engine.now()
        starts_at = now if wanted.starts_at is None else wanted.starts_at
        if (wanted.ends_at is None) == (wanted.for_seconds is None):
            raise Refused(422, "bad_value", "say when it ends: ends_at, or for_seconds")
        ends_at = wanted.ends_at if wanted.ends_at is not None else starts_at + (wanted.for_seconds or 0.0)
        if kind == "silence" and not wanted.scope:
            raise Refused(422, "bad_value", "say what is muted: scope; everything in the region is scope region=NAME")
        try:
            zone = zone_named(wanted.time_zone or "UTC") if wanted.repeat else None
        except ValueError as error:
            raise Refused(422, "bad_value", str(error)) from error
        return Mute(
            id=wanted.id or f"{kind[0]}-{secrets.token_hex(4)}",
            kind=kind,
            scope=wanted.scope,
            operations=wanted.operations,
            severity=wanted.severity,
            starts_at=starts_at,
            ends_at=ends_at,
            author=wanted.by,
            comment=wanted.comment,
            exclusion=wanted.exclusion,
            repeat=wanted.repeat,
            time_zone=zone,
        )

    async def _expire(self, request: web.Request) -> web.Response:
        """Serve ``DELETE /v1/silences/ID`` and ``/v1/maintenance/ID``. ``?by=`` names the operator."""
        name, kind = request.match_info["id"], _kind(request)
        if name not in self._mutes or self._mutes[name].kind != kind:
            raise Refused(404, "unknown_silence", f"there is no {kind} {name}")
        await self._do(Action(kind="expire", by=request.query.get("by", ""), subject=name))
        return json_answer(asdict(self._mutes[name]))

    async def _listed(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/silences`` and ``/v1/maintenance``. ``?state=all`` includes expired ones."""
        kind, now = _kind(request), self._engine.now()
        everything = request.query.get("state", "active") == "all"
        mutes = [mute for mute in self._mutes.values() if mute.kind == kind and (everything or now < mute.over_at)]
        key = "silences" if kind == "silence" else "maintenance"
        return json_answer({key: [_shown(mute, now) for mute in mutes]})

    async def _journal(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/actions?since=EPOCH``: the journal of operator actions, newest first."""
        try:
            since = float(request.query.get("since", 0.0))
        except ValueError as error:
            raise Refused(400, "bad_value", "since is a number of seconds since 1970") from error
        journal = await self._store.run(self._store.newest_actions, since)
        return json_answer(
            {"actions": [{"number": entry.number, "at": entry.at, **asdict(entry.action)} for entry in journal]}
        )

    @property
    def _mutes(self) -> dict[str, Mute]:
        return self._engine.judge.triage.mutes

    async def _do(self, action: Action) -> Recorded:
        result = await self._engine.act(action)
        if isinstance(result, Refusal):
            raise Refused(STATUS[result.reason], result.reason, result.detail)
        return result


def _shown(mute: Mute, at: float) -> dict[str, Any]:
    window = mute.window(at)
    next_window = {"starts_at": window.starts_at, "ends_at": window.ends_at} if at < mute.over_at else None
    return asdict(mute) | {"in_force": mute.in_force(at), "next": next_window}


async def _body(request: web.Request, kind: type[Any]) -> Any:
    """Decode a JSON body. Forms and plain text are rejected, because any web page can send them cross-site."""
    if request.content_type != "application/json":
        raise Refused(415, "not_json", "send JSON, with Content-Type: application/json")
    return await json_body(request, kind)


def _kind(request: web.Request) -> MuteKind:
    return "silence" if request.path.startswith("/v1/silences") else "maintenance"
