"""Generate light sample traffic against the bundled demo store, and implement the ``load`` fault (shell).

Two sample applications play the store's customers. They retry like an AWS SDK: up to three attempts, each at the next
router (a front-end server of the store). They report their results through :mod:`fivenines.practice.demo.sdk_events`. The
``load`` fault is a flood of writes to a single key. One application is also a web shop
(:mod:`fivenines.practice.demo.shop.server`), which shares the admin API's port.
"""

import asyncio
import itertools
import json
import random
import time
from typing import Any

import aiohttp
from aiohttp import web
from aiohttp.typedefs import Handler

from canary.dynamodb.signature import Signer
from collector.clients.vocabulary import outcome_of
from collector.dynamodb.sdk.recorder import Recorder
from fivenines.config.sample_traffic import TrafficConfig
from fivenines.embedded import secrets
from fivenines.practice.demo.sdk_events import EventSink, HookMonitor, SdkMonitor, SdkRequest, set_latency
from fivenines.practice.demo.shop.config import JOB_TOKEN, TABLE
from fivenines.practice.demo.shop.customers import Customers
from fivenines.practice.demo.shop.server import CUSTOMER_PATHS, Shop
from fivenines.practice.demo.signing import signed_headers
from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.http_client import http_session, tcp_connector
from fivenines_core.io.listener import listening
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.tasks import cancel_and_wait
from fivenines_core.model.listening import listener_url
from fivenines_core.wire.categories import Outcome

ATTEMPTS = 3
ATTEMPT_SECONDS = 3.0
KEYS = 500
MAX_LOAD_IN_FLIGHT = 200


class SampleApplication:
    """A sample customer of one table: sends requests, counts the outcomes, and reports them as an SDK would."""

    def __init__(
        self, table: str, config: TrafficConfig, session: aiohttp.ClientSession, events: EventSink | None, seed: int
    ) -> None:
        self.table = table
        self._session = session
        self._routers = itertools.cycle(config.routers)
        secret = secrets.read(config.secret_access_key_file) or ""
        self._signer = Signer(config.access_key_id, secret, "local")
        self._random = random.Random(seed)
        self._event_sink = events
        self.calls = {"ok": 0, "throttled": 0, "failed": 0}

    async def call(
        self, api: str, parameters: dict[str, Any], attempts: int = ATTEMPTS, *, reported: bool = True
    ) -> bytes | None:
        """Make one call, retrying like an SDK, and return the response's body if it succeeds.

        With ``reported=False`` the result is not sent to the collector. The ``load`` fault uses that, because its
        writes must not count as customer traffic.
        """
        body = json.dumps(parameters).encode()
        sink = self._event_sink if reported else None
        at, began = time.time(), time.monotonic()
        for _ in range(attempts):
            request = SdkRequest(
                api=api, table=parameters["TableName"], strong=parameters.get("ConsistentRead", False), host="", at=0.0
            )
            reply = await self._attempt(request, body)
            if sink is not None:
                sink.attempt(request)
            outcome, _reason = outcome_of(request.status, request.code, request.exception)
            if not outcome.is_bad:
                break
        if outcome is Outcome.SUCCESS:
            self.calls["ok"] += 1
        elif outcome is Outcome.THROTTLED:
            self.calls["throttled"] += 1
        else:
            self.calls["failed"] += 1
        if sink is not None:
            # The call as a whole is reported with the last attempt's result, and timed from the first attempt.
            request.at = at
            sink.call(set_latency(request, began))
        return reply if request.status == 200 else None

    async def _attempt(self, request: SdkRequest, body: bytes) -> bytes:
        url, reply = next(self._routers), b""
        request.host = url.removeprefix("http://")
        request.at, began = time.time(), time.monotonic()
        headers = signed_headers(self._signer, request.api, body, host=request.host, at=request.at)
        try:
            async with self._session.post(url, data=body, headers=headers) as response:
                reply = await response.read()
        except TimeoutError:
            request.exception = "ReadTimeoutError"
        except aiohttp.ClientConnectorError:
            request.exception = "EndpointConnectionError"
        except aiohttp.ClientError, OSError:
            request.exception = "ConnectionClosedError"
        else:
            request.status, request.request_id = response.status, response.headers.get("x-amzn-RequestId")
            request.code = _error_code(reply) if response.status >= 400 else None
        set_latency(request, began)
        return reply

    async def random_call(self) -> None:
        """Make one call for a random key, with three reads for every write on average."""
        key = {"pk": {"S": f"{self.table}-{self._random.randrange(KEYS)}"}, "sk": {"S": "current"}}
        if self._random.random() < 0.75:
            strong = self._random.random() < 0.5
            await self.call("GetItem", {"TableName": self.table, "Key": key, "ConsistentRead": strong})
        else:
            item = {**key, "total": {"N": str(self._random.randrange(10_000))}, "note": {"S": "x" * 200}}
            await self.call("PutItem", {"TableName": self.table, "Item": item})


def _error_code(reply: bytes) -> str | None:
    """Return the error code in a response body from the store, if there is one."""
    try:
        return str(json.loads(reply)["__type"]).rpartition("#")[2] or None
    except ValueError, KeyError, TypeError:
        return None


def event_sink(table: str, index: int, config: TrafficConfig) -> EventSink | None:
    """Return the object that reports an application's calls to the collector, or None if it has no address.

    The applications alternate between the two ways of reporting: the AWS SDKs' client-side monitoring (CSM), and our
    hook for botocore.
    """
    name = f"{table}-service"
    if index % 2 == 0:
        return SdkMonitor(f"{name}/{table}", (config.csm_host, config.csm_port)) if config.csm_port else None
    if config.collector is None:
        return None
    return HookMonitor(Recorder(name, config.collector, token=secrets.read(config.collector_token_file)))


async def send_steady_traffic(config: TrafficConfig, applications: list[SampleApplication]) -> None:
    """Start calls at a fixed rate without waiting for responses, so that a slow store does not reduce the load."""
    if config.requests_per_second <= 0 or not applications:
        return
    async with asyncio.TaskGroup() as group:
        for application in itertools.cycle(applications):
            group.create_task(application.random_call())
            await asyncio.sleep(1.0 / config.requests_per_second)


async def generate_load(application: SampleApplication, fault: dict[str, Any]) -> None:
    """Run the ``load`` fault: write to one key at the fault's rate, without retries."""
    # A write costs one write unit per KB, rounded up, so an item of this size costs the fault's ``units``.
    size = 400 + 1024 * ((fault.get("units") or 1) - 1)
    item = {"pk": {"S": fault["key"]}, "sk": {"S": "current"}, "note": {"S": "y" * size}}
    parameters = {"TableName": fault["table"], "Item": item}
    in_flight: set[asyncio.Task[bytes | None]] = set()
    started, sent = time.monotonic(), 0
    while True:
        due = int((time.monotonic() - started) * float(fault["rate"]))
        for _ in range(min(due - sent, MAX_LOAD_IN_FLIGHT - len(in_flight))):
            task = asyncio.create_task(application.call("PutItem", parameters, attempts=1, reported=False))
            in_flight.add(task)
            task.add_done_callback(in_flight.discard)
        sent = due  # writes over the in-flight limit are dropped, not sent later
        await asyncio.sleep(0.02)


class _TrafficAdminApi:
    """The admin API of the traffic process: readiness, and starting and stopping ``load`` faults."""

    def __init__(self, access: AccessPolicy, applications: list[SampleApplication], loader: SampleApplication) -> None:
        self._access = access
        self._applications = applications
        self._load_application = loader
        self._loads: dict[str, asyncio.Task[None]] = {}

    def application(self, shop_routes: list[web.RouteDef]) -> web.Application:
        application = web.Application(client_max_size=64 * 1024, middlewares=[self._guard])
        application.add_routes(
            [
                web.get("/ready", self._ready),
                web.post("/faults", self._add),
                web.delete("/faults/{id}", self._remove),
                *shop_routes,
            ]
        )
        return application

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        if request.path not in CUSTOMER_PATHS:
            self._access.check(request)
        return await handler(request)

    async def _ready(self, _request: web.Request) -> web.StreamResponse:
        return web.json_response(
            {"ready": True, "calls": {application.table: application.calls for application in self._applications}}
        )

    async def _add(self, request: web.Request) -> web.StreamResponse:
        try:
            body = json.loads(await request.read())
            name, kind = str(body["id"]), body["fault"]["kind"]
        except (ValueError, LookupError, TypeError) as error:
            raise RequestRejected(400, "malformed", "send JSON in UTF-8, with id and fault") from error
        if kind != "load":
            return web.json_response({"error": "only load"}, status=422)
        self._loads[name] = asyncio.create_task(generate_load(self._load_application, body["fault"]))
        return web.json_response({"in_force_at": time.time()})

    async def _remove(self, request: web.Request) -> web.StreamResponse:
        task = self._loads.pop(request.match_info["id"], None)
        if task is not None:
            task.cancel()
        return web.json_response({"removed": task is not None})

    async def close(self) -> None:
        await cancel_and_wait(*self._loads.values())


async def run(config: TrafficConfig, console_url: str | None = None) -> None:
    """Run the sample applications until cancelled. The shop runs only with a console, which its job pings."""
    timeout = aiohttp.ClientTimeout(total=ATTEMPT_SECONDS)
    connector = tcp_connector(limit=256)
    async with http_session(timeout=timeout, connector=connector) as session:
        sinks = [event_sink(table, index, config) for index, table in enumerate(config.tables)]
        applications = [
            SampleApplication(table, config, session, sink, seed)
            for seed, (table, sink) in enumerate(zip(config.tables, sinks, strict=True))
        ]
        loader = SampleApplication("", config, session, None, seed=0)
        token = Token("traffic.admin_token_file", config.admin_token_file)
        admin = _TrafficAdminApi(AccessPolicy(token, own_names=(config.admin_host,)), applications, loader)
        # The shop's logins come from canaries, so they must not count as customer traffic.
        shop = Shop(SampleApplication(TABLE, config, session, None, seed=0).call)
        customers = Customers(session, listener_url(config.admin_host, config.admin_port))
        shop_routes = [*shop.routes(), *customers.routes()] if console_url else []
        try:
            async with (
                listening(admin.application(shop_routes), config.admin_host, config.admin_port),
                asyncio.TaskGroup() as group,
            ):
                if console_url:
                    # The shop starts before the store is ready. A canary's first login shows that the store is up.
                    await shop.visited.wait()
                    group.create_task(shop.run_job(session, f"{console_url}/ping/{JOB_TOKEN}"))
                    group.create_task(customers.run())
                await send_steady_traffic(config, applications)
                # This is reached only if there is no traffic to send. Keep serving until cancelled.
                await asyncio.Event().wait()
        finally:
            await admin.close()
            for sink in sinks:
                if sink is not None:
                    await asyncio.to_thread(sink.close)
