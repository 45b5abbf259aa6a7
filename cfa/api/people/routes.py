"""HTTP endpoints for users, sessions and acknowledgement links (shell).

Links and sessions travel in bodies and headers, never in a path that might be logged.
"""

import time
from collections import deque
from collections.abc import Awaitable, Callable

import msgspec
from aiohttp import web

from cfa.api.people.links import LinkSigner, covered_alerts
from cfa.engine.engine import Engine
from cfa.incidents.actions import MAX_AUTHOR_CHARACTERS, OperatorAction
from cfa.incidents.alert_status import AlertStatus
from cfa.incidents.notification import Notification
from cfa.messages.compose import describe_incident
from cfa.messages.message import Message, MessageContext
from cfa.messages.narrowing import narrowed
from cfa.state.database import EngineDatabase
from cfa.state.people_rows import LINK_SECONDS
from fivenines_core.io.access import READ_METHODS, AccessPolicy
from fivenines_core.io.responses import RequestRejected, json_body, json_response
from fivenines_core.wire.api_requests import NewUser
from fivenines_core.wire.api_subscriptions import SUBSCRIBERS_PATH
from fivenines_core.wire.people import SESSION_SCHEME, LinkedPage, LinkRequest, SignIn, User

OWN_PROOF_PATHS = ("/v1/sign-in", "/v1/session", "/v1/acknowledge")
"""These routes need no token, because they check a link or a session themselves."""
MAX_FAILURES_PER_MINUTE = 10
_LINK_PROBLEMS = {
    "unknown": (404, "This sign-in link is not valid: it was cut off, altered or withdrawn"),
    "used": (410, "This sign-in link has been used already"),
    "expired": (410, "This sign-in link has expired"),
}


class _Author(msgspec.Struct):
    by: str = ""


class PeopleApi:
    """Decides who may use the API, and serves the routes about people. ``submit`` applies an operator's action."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        access: AccessPolicy,
        submit: Callable[[OperatorAction], Awaitable[object]],
    ) -> None:
        self._engine, self._database, self._access, self._submit = engine, database, access, submit
        self._failures: deque[float] = deque(maxlen=MAX_FAILURES_PER_MINUTE)

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the routes to ``router``."""
        router.add_get("/v1/users", self._list_users)
        router.add_post("/v1/users", self._add_user)
        router.add_delete("/v1/users/{name:[^/]+}", self._remove_user)
        router.add_post("/v1/sign-in", self._sign_in)
        router.add_get("/v1/session", self._show_session)
        router.add_delete("/v1/session", self._sign_out)
        router.add_post("/v1/acknowledge", self._acknowledge)

    async def authorize(self, request: web.Request) -> None:
        """Raise :class:`RequestRejected` unless a token or a session allows the request. Only the token manages people."""
        if request.path.startswith(("/v1/users", SUBSCRIBERS_PATH)):
            self._access.check_write(request)
            return
        if not _session_of(request):
            self._access.check(request)
            return
        user = await self._user(request)  # this rejects a session that is unknown or has ended, also for a read
        if request.method in READ_METHODS:
            return
        if user.role != "operator":
            raise RequestRejected(403, "viewer", f"{user.name} is a viewer, and may only read")
        # Every change names its author in ``by``, and nobody may act under another person's name.
        by = request.query.get("by") if request.method == "DELETE" else (await json_body(request, _Author)).by
        if by != user.name:
            raise RequestRejected(403, "other_name", f"by must be the name of the signed-in user, {user.name}")

    async def _session_user(self, request: web.Request) -> User | None:
        return await self._database.run(self._database.use_session, _session_of(request), self._engine.real_time())

    async def _user(self, request: web.Request) -> User:
        if user := await self._session_user(request):
            return user
        raise RequestRejected(401, "session_ended", "your session has ended; ask for a new sign-in link")

    # --- Users and sessions ---

    async def _list_users(self, _: web.Request) -> web.Response:
        return json_response({"users": await self._database.run(self._database.users)})

    async def _add_user(self, request: web.Request) -> web.Response:
        body, now = await json_body(request, NewUser), self._engine.real_time()
        name = body.name.strip()
        if not (name.strip(".") and name.isprintable() and len(name) <= MAX_AUTHOR_CHARACTERS):
            raise RequestRejected(422, "bad_value", f"a name needs 1 to {MAX_AUTHOR_CHARACTERS} printable characters")
        user, link = await self._database.run(self._database.add_user, name, body.role, now)
        url = f"{self._engine.config.console_url.rstrip('/')}/signin/{link}"
        return json_response({"name": user.name, "role": user.role, "url": url, "expires_at": now + LINK_SECONDS}, 201)

    async def _remove_user(self, request: web.Request) -> web.Response:
        name = request.match_info["name"].strip()
        if not await self._database.run(self._database.remove_user, name):
            raise RequestRejected(404, "unknown_user", f"there is no user {name!r}; see: fivenines users")
        return json_response({"name": name})

    async def _sign_in(self, request: web.Request) -> web.Response:
        body, at = await json_body(request, LinkRequest), time.monotonic()
        result = await self._database.run(
            self._database.open_link, body.link, self._engine.real_time(), confirm=body.confirm
        )
        if isinstance(result, str):
            # A string says what is wrong with the link. Only bad links are rate-limited: a valid one cannot be guessed,
            # and a stranger's attempts must not lock out whoever is on call.
            if sum(at - failed_at < 60 for failed_at in self._failures) >= MAX_FAILURES_PER_MINUTE:
                raise RequestRejected(429, "too_many", "Too many sign-ins have failed. Try again in a minute.")
            self._failures.append(at)
            status, text = _LINK_PROBLEMS[result]
            raise RequestRejected(status, f"link_{result}", f"{text}. Ask for a new one (fivenines users add NAME).")
        return json_response(SignIn(*result))

    async def _show_session(self, request: web.Request) -> web.Response:
        if _session_of(request):
            return json_response(await self._user(request))
        self._access.check_write(request)
        # A caller who may write without a session, as with the token, is an operator without a name.
        return json_response(User("", "operator"))

    async def _sign_out(self, request: web.Request) -> web.Response:
        await self._database.run(self._database.end_session, _session_of(request))
        return json_response({})

    # --- Acknowledging through the link in a page ---

    async def _acknowledge(self, request: web.Request) -> web.Response:
        """Show a link's message, or acknowledge its alerts as the signed-in user or else as the destination."""
        body = await json_body(request, LinkRequest)
        config = self._engine.config
        user = await self._session_user(request)
        sent, alerts = await self._open_link(body.link)
        message = self._current_message(sent, alerts)
        waiting = [alert.service for alert in alerts if alert.acknowledged_at is None]
        if body.confirm and not waiting:
            raise RequestRejected(409, "link_used", "This page has been acknowledged already.")
        if body.confirm:
            by = user.name if user else config.inventory.destination_title(sent.destination)[:MAX_AUTHOR_CHARACTERS]
            # An alert that stands for the whole incident has "" as its service.
            services = tuple(filter(None, waiting))
            await self._submit(OperatorAction(kind="acknowledge", by=by, object_id=sent.incident.id, services=services))
        facts = [(row.service, row.text) for row in message.services]
        facts += [(fact.label, fact.text) for fact in message.facts]
        is_acknowledged = body.confirm or not waiting
        return json_response(LinkedPage(sent.incident.id, message.title, message.lead, facts, is_acknowledged))

    def _current_message(self, sent: Notification, alerts: list[AlertStatus]) -> Message:
        """Describe the services of a link as they are now. It may be opened long after its message was sent."""
        config = self._engine.config
        planner = self._engine.committer.planner
        now = self._engine.now()
        services = {alert.service for alert in alerts} | {each.service for each in sent.incident.affected}
        incident = planner.refresh(planner.tracked[sent.incident.id].incident)
        context = MessageContext(config.console_url, config.inventory)
        return describe_incident(narrowed(incident, services, now), context, now)

    async def _open_link(self, text: str) -> tuple[Notification, list[AlertStatus]]:
        """Return the message that carried an acknowledgement link, and the alerts that the link still covers."""
        database, engine = self._database, self._engine
        link = LinkSigner(await database.run(database.signing_key), destinations=()).verify(text)
        sent = None
        if link is not None:
            sent = await database.run(database.notification, link.incident, link.notify, link.n, link.destination)
        if link is None or sent is None:
            raise RequestRejected(404, "link_unknown", "This link is not valid: it was cut off, altered or withdrawn.")
        # The message was dated by the collector's clock, which may be ahead of this machine's.
        if max(engine.real_time(), engine.now()) >= link.expires_at:
            raise RequestRejected(410, "link_expired", "This link has expired. Use the link in the latest reminder.")
        await engine.committer.commit_due(())  # just after a start, this loads the open incidents
        planner = engine.committer.planner
        tracked = planner.tracked.get(link.incident)
        destination = planner.routes.name_for(sent.destination, sent.address)
        if destination is None:
            raise RequestRejected(410, "link_withdrawn", "This link's destination no longer gets pages.")
        if tracked and (alerts := covered_alerts(sent, tracked, destination, engine.config.inventory.renames)):
            return sent, alerts
        raise RequestRejected(
            410,
            "link_ended",
            "This link ended with its outage. For a new outage, use the link in the new message.",
        )


def _session_of(request: web.Request) -> str:
    scheme, _, session = request.headers.get("Authorization", "").partition(" ")
    return session if scheme == SESSION_SCHEME else ""
