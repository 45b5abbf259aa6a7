"""The gateway's HTTP application: everything that a location's token allows (shell).

:mod:`fivenines_core.wire.assignment` describes the protocol.
"""

import asyncio
import time
from collections import defaultdict
from collections.abc import Callable
from functools import partial

from aiohttp import web
from aiohttp.typedefs import Handler

from collector.api.confirmations import parse_number
from collector.api.http import answer_expect
from collector.api.parameters import QueryError
from collector.gateway.boards import AssignmentBoard, ConfirmationRelay, Workload
from collector.gateway.folder import CachedRegistry
from collector.gateway.ownership import BatchOutline, foreign_part, names_not_given, only_given, read_outline
from collector.gateway.pair import PAIR_PATH, Pair
from collector.gateway.quiet_log import QuietLog
from collector.gateway.upstream import Upstream
from collector.ingest.batch import STATUS, RejectedError
from collector.ingest.body import BodyReader, reject_compressed
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.io.tasks import Signal
from fivenines_core.wire.assignment import ASSIGNMENT_PATH, AssignmentUpdate
from fivenines_core.wire.codec import MAX_BODY_BYTES
from fivenines_core.wire.confirmation import WAIT_SECONDS_MAX, ConfirmationRequests

BODY_SECONDS = 10.0
MAX_LOGGED_NAMES = 5
ARRIVING_BYTES_MAX = 4 * MAX_BODY_BYTES
"""The limit on the bodies that one location is sending at a time, so that it cannot crowd out the others."""
FIRST_ASSIGNMENT_SECONDS = 2.5
"""How long a location that has just been added waits for the centre to prepare its checks."""


class GatewayApi:
    """The handlers. Every request checks its token against the current registry, so a revocation applies at once.

    ``board`` has the checks that each location is to run, and ``relay`` the requests to confirm a failure. ``upstream``
    leads to the collector, and ``pair`` to the other gateway if the centre has two machines.
    """

    def __init__(
        self,
        registry: CachedRegistry,
        board: AssignmentBoard,
        relay: ConfirmationRelay,
        upstream: Upstream,
        pair: Pair | None,
    ) -> None:
        self._registry, self._board, self._relay, self._upstream, self._pair = registry, board, relay, upstream, pair
        self._bodies: dict[str, BodyReader] = defaultdict(lambda: BodyReader(MAX_BODY_BYTES, ARRIVING_BYTES_MAX))
        self._log = QuietLog()
        self._stopping = False

    def build_application(self) -> web.Application:
        """Build the aiohttp application with all routes."""
        application = web.Application(middlewares=[self._explain_errors])
        expect = partial(
            answer_expect, MAX_BODY_BYTES, lambda request: bool(self._registry().location_of(_secret(request)))
        )
        application.router.add_get(ASSIGNMENT_PATH, self._get_assignment)
        application.router.add_post("/v1/batches", self._post_batch, expect_handler=expect)
        application.router.add_get("/v1/asks", self._get_confirmation_requests)
        application.router.add_get("/ready", self._get_ready)
        if self._pair is not None:
            application.router.add_post(PAIR_PATH, self._pair.handle)
        application.on_shutdown.append(self._end_polls)
        return application

    def wake_polls(self) -> None:
        """Make all held requests check their token again, and a pair exchange its registries."""
        self._board.changed.fire()
        self._relay.changed.fire()

    async def _end_polls(self, _application: web.Application) -> None:
        self._stopping = True
        self.wake_polls()

    @web.middleware
    async def _explain_errors(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Turn errors into JSON responses, and close the connection after each, so that strangers hold none."""
        try:
            return await handler(request)
        except RequestRejected as error:
            rejection = error
        except RejectedError as error:
            rejection = RequestRejected(STATUS.get(error.reason, 422), error.reason.value, error.detail)
        except QueryError as error:
            rejection = RequestRejected(400, "bad_query", str(error))
        except web.HTTPNotFound, web.HTTPMethodNotAllowed:
            rejection = RequestRejected(404, "not_found", "this port of fivenines serves only `fivenines join`")
        if rejection.status in (401, 403):
            self._log.warning(rejection.code, f"refused {request.remote}: {rejection.detail}")
        response = rejection.to_response()
        response.force_close()
        return response

    def _authenticate(self, request: web.Request) -> str:
        """Return the location of the request's token. A canary stops after a 401, so any doubt is a 503."""
        registry, secret = self._registry(), _secret(request)
        if (location := registry.location_of(secret)) is not None:
            return location
        if (former := registry.revoked_location_of(secret)) is not None:
            flag = " --replace" if former in registry.names else ""
            remedy = f"get a new one at the centre: fivenines locations add {former}{flag}"
            raise RequestRejected(401, "revoked", f"this token of the location {former} was revoked; {remedy}")
        if self._registry.problem is not None:
            raise RequestRejected(503, "busy", "the centre cannot read its list of locations; its log has the cause")
        if self._pair is not None and not self._pair.in_step:
            detail = "this gateway does not know this token, and cannot reach the other gateway of its pair, which may"
            raise RequestRejected(503, "busy", detail)
        remedy = "use the line that `fivenines locations add NAME` prints there"
        raise RequestRejected(401, "unauthorized", f"the centre does not know this token; {remedy}")

    async def _hold(self, request: web.Request, signal: Signal, seconds: float, is_done: Callable[[], bool]) -> None:
        """Wait until ``is_done`` or for ``seconds``. Raises :class:`RequestRejected` once the token is revoked."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + min(seconds, WAIT_SECONDS_MAX)
        while not is_done() and not self._stopping and (left := deadline - loop.time()) > 0.001:
            await signal.wait(left)
            self._authenticate(request)

    async def _get_assignment(self, request: web.Request) -> web.Response:
        """Hold the request until the location's checks differ from the ``digest`` that the canary has, or time is up."""
        location = self._authenticate(request)
        digest = request.query.get("digest")
        started = time.monotonic()

        def news() -> Workload | None:
            workload = self._board.workloads.get(location)
            return workload if workload is not None and workload.assignment.digest != digest else None

        wait = parse_number(request, "wait") or 0.0
        if location not in self._board.workloads:
            wait = FIRST_ASSIGNMENT_SECONDS
        await self._hold(request, self._board.changed, wait, lambda: news() is not None)
        if location not in self._board.workloads:
            raise RequestRejected(503, "busy", f"the centre has not yet prepared the checks of {location}")
        workload = news()
        peer = self._pair.peer if self._pair else None
        return json_response(
            AssignmentUpdate(
                assignment=workload.assignment if workload else None,
                now=time.time(),
                waited_seconds=time.monotonic() - started,
                other_gateways=(peer,) if peer else (),
            )
        )

    async def _post_batch(self, request: web.Request) -> web.Response:
        location = self._authenticate(request)
        reject_compressed(request)
        body = await self._bodies[location].read(request, BODY_SECONDS)
        self._authenticate(request)  # the body may have taken a while
        try:
            batch = read_outline(body)
        except ValueError as error:
            raise RequestRejected(400, "malformed", f"body: {error}") from error
        if foreign := foreign_part(batch, location, (*self._registry().locations, *self._board.zones)):
            allowed = f"only the canary results of {location}, from hosts named {location}-canary-ID"
            raise RequestRejected(403, "wrong_location", f"this batch names {foreign}, but its token allows {allowed}")
        return await self._upstream.forward_batch(await self._drop_not_given(location, body, batch))

    async def _drop_not_given(self, location: str, body: bytes, batch: BatchOutline) -> bytes:
        """Return the batch without results that the location was not asked for. A refusal would lose the others too."""
        if self._pair and self._pair.in_step and names_not_given(batch, self._board.targets_of(location)):
            await self._pair.exchange(location)  # the other machine may have been reloaded first
        given = self._board.targets_of(location)
        if not (names := names_not_given(batch, given)):
            return body
        listed = ", ".join(repr(name[:80]) for name in sorted(names)[:MAX_LOGGED_NAMES])
        self._log.warning(f"not given to {location}", f"dropped results of checks not given to {location}: {listed}")
        return only_given(body, batch, given)

    async def _get_confirmation_requests(self, request: web.Request) -> web.Response:
        location, after = self._authenticate(request), parse_number(request, "after")
        # A canary's first poll has no cursor, and only learns where to begin.
        if after is None:
            return json_response(ConfirmationRequests(self._relay.cursor))
        reply = ConfirmationRequests(int(after))

        def fetch() -> bool:
            """Put this location's new requests into the reply, and return whether there are any."""
            nonlocal reply
            workload = self._board.workloads.get(location)
            reply = self._relay.list_after(reply.after, workload.checks if workload else ())
            return bool(reply.asks)

        await self._hold(request, self._relay.changed, parse_number(request, "wait") or 0.0, is_done=fetch)
        return json_response(reply)

    async def _get_ready(self, request: web.Request) -> web.Response:
        ready = await self._upstream.is_ready()
        response = json_response({"ready": ready}, 200 if ready else 503)
        if self._registry().location_of(_secret(request)) is None:
            response.force_close()
        return response


def _secret(request: web.Request) -> str:
    scheme, _, value = request.headers.get("Authorization", "").partition(" ")
    return value.strip() if scheme.lower() == "bearer" else ""
