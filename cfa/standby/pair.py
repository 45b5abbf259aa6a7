"""Run an alarm engine as one of an active/standby pair, switching roles as it gains or loses the lease (shell).

The lease is a time-limited lock that the collectors grant to one engine. Only its holder evaluates results and sends
notifications. The standby keeps a copy of the active engine's database, so taking over works like a restart after kill
-9. It restores the newest snapshot and reads the collector's results from there. It thus finds the same incidents under
the same ids, and knows which notifications were already delivered.
"""

import asyncio
import contextlib
import logging
import ssl
from collections.abc import Callable, Coroutine, Iterator
from typing import Any

import msgspec
from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry
from prometheus_client.core import Metric
from prometheus_client.exposition import CONTENT_TYPE_LATEST, generate_latest
from prometheus_client.registry import Collector
from yarl import URL

from cfa.config import CfaConfig
from cfa.delivery.metrics import ACTIVE
from cfa.delivery.sending.heartbeat import HeartbeatSender
from cfa.engine.background import BackgroundTasks, Work
from cfa.messages.view import incident_view
from cfa.standby.follower import ReplicationClient
from cfa.standby.lease import Lease
from cfa.standby.pings import relay_ping
from cfa.state.database import EngineDatabase
from cfa.statistics.metric_families import counter, gauge
from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.listener import listening
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.api_monitoring import EnginePair
from fivenines_core.wire.internal_problems import InternalProblemKind
from fivenines_core.wire.ping import PING_PATH

logger = logging.getLogger("cfa.pair.side")

TAKEOVER_WAIT_LEASES = 3.0
"""Lease periods that an engine which has never reached its peer waits before it takes over."""
MAX_WAIT_SECONDS = 10.0
POLL_SECONDS = 0.01
MAX_REQUEST_BYTES = 16 * 1024
MAX_LAG_SECONDS = 10.0
"""A standby that lags by more than this stops sending its heartbeat."""


class PairMember(Collector):
    """One engine of an active/standby pair: tracks its role, runs the work of that role and exports metrics on it."""

    def __init__(
        self, config: CfaConfig, database: EngineDatabase, tls: ssl.SSLContext | None, access: AccessPolicy
    ) -> None:
        assert config.pair is not None
        self._config = config
        self._access = access
        self._pair = config.pair
        self._database = database
        self._lease = Lease(
            config.feed_urls,
            f"judgement/{config.region}",
            config.pair.name,
            seconds=config.pair.lease_seconds,
            token_file=config.collector_token_file,
            pair_token_file=config.pair.token_file,
            tls=tls,
        )
        self._follower: ReplicationClient | None = None
        self.is_healthy: Callable[[], bool] = lambda: True
        """Health check of the active engine. While it fails, the lease is not renewed, so the peer takes over."""
        self._background = BackgroundTasks()
        self._is_leader = False
        self._name_problem: str | None = None
        self.takeovers = 0

    @property
    def active(self) -> bool:
        """True while this engine leads and its lease is valid. The lease can expire while the process is frozen."""
        return self._is_leader and self._lease.remaining() > 0

    @property
    def lag_seconds(self) -> float | None:
        """Seconds since this standby was last in sync with its peer; None if it is not following."""
        return None if self._follower is None else self._follower.lag_seconds

    def lease_seconds_left(self) -> float:
        """Return the seconds for which this engine may still send notifications."""
        return self._lease.remaining()

    async def run(
        self, work: Callable[[PairMember], Coroutine[Any, Any, None]], ready: asyncio.Event | None = None
    ) -> None:
        """Alternate between standby and active until cancelled. ``work`` runs the engine while it is active."""
        try:
            while True:
                await self._follow(ready)
                await self._lead(work)
        finally:
            with contextlib.suppress(Exception):
                await asyncio.shield(self._lease.release())
            await self._lease.close()

    async def _follow(self, ready: asyncio.Event | None) -> None:
        """Run as the standby until the lease is acquired."""
        follower = ReplicationClient(self._pair, self._database)
        self._follower = follower
        heartbeat = self._build_heartbeat(follower)
        try:
            async with listening(self._build_standby_app(), self._config.host, self._config.port):
                logger.info("%s follows %s", self._pair.name, self._pair.peer)
                if ready is not None:
                    ready.set()
                tasks = [self._start_task("follower", follower.run)]
                if heartbeat is not None:
                    tasks.append(self._start_task("heartbeat", heartbeat.run))
                try:
                    while not await self._may_lead(follower):
                        await asyncio.sleep(self._lease.pause_seconds)
                finally:
                    await cancel_and_wait(*tasks)
        finally:
            await follower.close()
            if heartbeat is not None:
                await heartbeat.close()
            self._follower = None

    def _start_task(self, name: str, work: Work) -> asyncio.Task[None]:
        return asyncio.create_task(self._background.supervise(name, work), name=f"cfa-{name}")

    def _note_namesake(self, *, is_taken: bool) -> None:
        """Report or clear the mistake that both engines are configured with the same name."""
        self._name_problem = f"the other alarm engine is also named {self._pair.name}" if is_taken else None
        if self._name_problem:
            INTERNAL_PROBLEMS.report(InternalProblemKind.ENGINE_NAME_TAKEN, "alarm engine", self._name_problem)
        else:
            INTERNAL_PROBLEMS.clear(InternalProblemKind.ENGINE_NAME_TAKEN, "alarm engine")

    async def _may_lead(self, follower: ReplicationClient) -> bool:
        self._note_namesake(is_taken=self._lease.is_name_taken)
        return follower.ready_to_lead(TAKEOVER_WAIT_LEASES * self._pair.lease_seconds) and await self._lease.acquire()

    async def _lead(self, work: Callable[[PairMember], Coroutine[Any, Any, None]]) -> None:
        """Run as the active engine until the lease is lost."""
        await self._database.run(self._database.become_primary, self._lease.epoch)
        self._is_leader = True
        self.takeovers += 1
        logger.warning("%s is the active alarm engine, epoch %d", self._pair.name, self._lease.epoch)
        task = asyncio.create_task(work(self), name="cfa-judge")
        try:
            while not task.done() and self._lease.remaining() > 0:
                await asyncio.wait({task}, timeout=self._lease.pause_seconds)
                if self.is_healthy():
                    await self._lease.acquire()
            if task.done():
                await task
            logger.warning(
                "%s is not the active alarm engine any more; %s is", self._pair.name, self._lease.other_holder or "none"
            )
        finally:
            self._is_leader = False
            self.is_healthy = lambda: True
            await cancel_and_wait(task)

    # --- HTTP endpoints, status and metrics ---

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the replication endpoint that the peer polls."""
        router.add_get("/v1/changes", self.changes)

    async def changes(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/changes?after=SEQ&wait=SECONDS``, a long poll for database changes, to the peer only."""
        AccessPolicy(read=Token("cfa.pair.token_file", self._pair.token_file)).check(request)
        try:
            after = int(request.query["after"])
            wait = float(request.query.get("wait", "0"))
        except KeyError, ValueError:
            return web.json_response(
                {"error": "after must be the number of a change, and wait a number of seconds"}, status=400
            )
        if self.active and "name" in request.query:
            self._note_namesake(is_taken=request.query["name"] == self._pair.name)
        deadline = asyncio.get_running_loop().time() + min(max(0.0, wait), MAX_WAIT_SECONDS)
        while True:
            writes = self._database.write_count()
            changes = await self._database.run(self._database.changes, after, active=self.active)
            left = deadline - asyncio.get_running_loop().time()
            # A peer that is ahead of ``newest`` has followed another database, and must learn that without waiting.
            if changes.rows or after > changes.newest or left <= 0:
                return web.Response(body=msgspec.msgpack.encode(changes), content_type="application/msgpack")
            while self._database.write_count() == writes and asyncio.get_running_loop().time() < deadline:
                await asyncio.sleep(POLL_SECONDS)

    def view(self) -> EnginePair:
        """Return the ``pair`` section of the status."""
        return EnginePair(
            name=self._pair.name,
            active=self.active,
            epoch=self._lease.epoch,
            lease_seconds_left=round(self._lease.remaining(), 3),
            takeovers=self.takeovers,
            holder=self._pair.name if self.active else self._lease.other_holder,
            lag_seconds=self.lag_seconds,
            problem=self._name_problem or (None if self._follower is None else self._follower.problem),
        )

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics for role, takeovers and replication lag."""
        yield gauge(*ACTIVE, self.active)
        yield counter("cfa_takeovers", "Times that this alarm engine has become the active one", self.takeovers)
        yield gauge("cfa_follower_lag_seconds", "Seconds since the standby was last in sync", self.lag_seconds)

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Relay a job's ping, whose token the active engine checks, and check the access of any other request."""
        if (request.method, request.path) == ("POST", PING_PATH):
            return await relay_ping(self._pair, request)
        return await self._access.guard(request, handler)

    def _build_standby_app(self) -> web.Application:
        """Build the standby's API, which serves its role and the replicated incidents. It never reports ready."""
        registry = CollectorRegistry()
        registry.register(PROCESS)
        registry.register(self)
        registry.register(self._background)
        app = web.Application(client_max_size=MAX_REQUEST_BYTES, middlewares=[self._guard])
        self.add_routes(app.router)

        async def ready(_: web.Request) -> web.Response:
            return web.json_response(
                {"ready": False, "reason": f"follows {self._lease.other_holder or 'nobody'}"}, status=503
            )

        async def status(_: web.Request) -> web.Response:
            pair = msgspec.structs.replace(self.view(), peer_console=self._peer_console_url())
            body = {"ready": False, "delivery": {"pair": pair}, "tasks": self._background.view()}
            return web.json_response(msgspec.to_builtins(body))

        async def incidents(_: web.Request) -> web.Response:
            stored = await self._database.run(self._database.incidents)
            return web.json_response(
                {"incidents": [incident_view(incident, self._config.inventory) for incident in stored]}
            )

        async def only_when_active(_: web.Request) -> web.Response:
            reason = f"this alarm engine is the standby; ask the active one at {without_secrets(self._pair.peer)}"
            return web.json_response({"error": reason}, status=503)

        async def metrics(_: web.Request) -> web.Response:
            return web.Response(body=generate_latest(registry), headers={"Content-Type": CONTENT_TYPE_LATEST})

        app.router.add_get("/ready", ready)
        app.router.add_get("/v1/status", status)
        app.router.add_get("/v1/incidents", incidents)
        app.router.add_get("/v1/gate", only_when_active)
        app.router.add_get("/v1/locations", only_when_active)
        app.router.add_get("/metrics", metrics)
        return app

    def _peer_console_url(self) -> str | None:
        """Return the URL of the peer's console, assuming that both machines are configured alike."""
        own_url = URL(self._config.console_url or "")
        peer_host = URL(self._pair.peer).host
        if not peer_host or own_url.host in (None, peer_host):
            return None
        return str(own_url.with_user(None).with_host(peer_host))

    def _build_heartbeat(self, follower: ReplicationClient) -> HeartbeatSender | None:
        """Build the standby's own heartbeat. It stops when replication stalls, so that an external monitor notices.

        It also stops while the peer is a standby too, as when no collector grants the lease, since nobody can page then.
        """
        if self._config.heartbeat is None:
            return None

        def alive() -> bool:
            lag = follower.lag_seconds
            return follower.is_peer_active and lag is not None and lag < MAX_LAG_SECONDS

        return HeartbeatSender(
            self._config.heartbeat, alive, {"region": self._config.region, "judgement": self._pair.name}
        )
