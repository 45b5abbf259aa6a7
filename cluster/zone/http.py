"""Code that the store's small HTTP servers share: listening, authorization, and the pages of faults and metrics (shell)."""

import asyncio
import hmac
import ipaddress
import json
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, closing
from typing import Any, Protocol, cast

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CONTENT_TYPE_LATEST, CollectorRegistry
from pydantic import BaseModel, ConfigDict, Field, ValidationError

from cluster.config.topology import Address
from cluster.contract.metrics_text import metrics_text
from cluster.faults.fault import Fault

MAX_BODY_BYTES = 64 * 1024
MAX_CONNECTIONS = 64
REQUEST_SECONDS = 10.0


class NotHere(Exception):
    """This process cannot apply the fault. ``status`` is the HTTP status to respond with."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status


class FaultOrder(BaseModel):
    """The body of ``POST /faults``."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    id: str = Field(min_length=1, max_length=200)
    fault: Fault


class Faulty(Protocol):
    """A process into which faults can be injected."""

    @property
    def installed(self) -> Mapping[str, Fault]:
        """The active faults, by id."""
        ...

    async def add(self, fault_id: str, fault: Fault) -> None:
        """Install a fault, or raise :class:`NotHere`."""
        ...

    async def remove(self, fault_id: str) -> Fault | None:
        """Remove a fault and return it, or None if the id is unknown."""
        ...


@asynccontextmanager
async def listening(app: web.Application, address: Address) -> AsyncIterator[None]:
    """Serve ``app`` inside the block.

    A connection is *waiting* while it is idle or its request is incomplete. Beyond ``MAX_CONNECTIONS`` of those, the
    oldest are closed, so that slow or silent clients cannot use up the process's file descriptors.
    """
    busy: set[web.RequestHandler] = set()

    @web.middleware
    async def whole_request(request: web.Request, handler: Handler) -> web.StreamResponse:
        try:
            async with asyncio.timeout(REQUEST_SECONDS):
                await request.read()
        except TimeoutError, ConnectionError:
            return web.json_response({"error": f"the body did not arrive within {REQUEST_SECONDS:g} s"}, status=408)
        busy.add(request.protocol)
        try:
            return await handler(request)
        finally:
            busy.discard(request.protocol)

    def accept() -> web.RequestHandler:
        server = cast("web.Server", runner.server)
        waiting = [one.transport for one in server.connections if one.transport is not None and one not in busy]
        for transport in waiting[:-MAX_CONNECTIONS]:
            transport.abort()
        return server()

    app.middlewares.insert(0, whole_request)
    app.on_response_prepare.append(_hide_versions)
    runner = web.AppRunner(app, access_log=None, shutdown_timeout=0.2, keepalive_timeout=30.0, lingering_time=1.0)
    await runner.setup()
    try:
        with closing(await asyncio.get_running_loop().create_server(accept, address.host, address.port, backlog=64)):
            yield
    finally:
        await runner.cleanup()


async def _hide_versions(_request: web.Request, response: web.StreamResponse) -> None:
    response.headers["Server"] = "fivenines"


def _is_local_program(request: web.Request) -> bool:
    """Return True for a loopback client other than a browser, which sends ``Origin`` with every write."""
    return "Origin" not in request.headers and bool(request.remote and ipaddress.ip_address(request.remote).is_loopback)


def exposition(registry: CollectorRegistry) -> web.Response:
    """Return the metrics in Prometheus's text format."""
    return web.Response(body=metrics_text(registry), headers={"Content-Type": CONTENT_TYPE_LATEST})


def admin_app(token: str | None, faulty: Faulty) -> web.Application:
    """Return an application that serves ``/faults``.

    If a token is set, every path but ``/ready`` and ``/metrics`` requires it. Otherwise only local programs may write.
    """

    @web.middleware
    async def check(request: web.Request, handler: Handler) -> web.StreamResponse:
        given = request.headers.get("Authorization", "").removeprefix("Bearer ").strip()
        is_public = request.path in ("/ready", "/metrics")
        if (
            token is not None
            and not is_public
            and not hmac.compare_digest(given.encode(errors="replace"), token.encode())
        ):
            return web.json_response({"error": "a bearer token is needed"}, status=401)
        if not token and request.method not in ("GET", "HEAD") and not _is_local_program(request):
            detail = "other machines and web pages may not write without a token: set cluster.admin_token_file"
            return web.json_response({"error": detail}, status=403)
        return await handler(request)

    async def list_faults(_request: web.Request) -> web.Response:
        faults = [{"id": fault_id, "fault": _as_json(fault)} for fault_id, fault in faulty.installed.items()]
        return web.json_response({"faults": faults})

    async def add(request: web.Request) -> web.Response:
        try:
            order = FaultOrder.model_validate_json(await request.read())
            await faulty.add(order.id, order.fault)
        except ValidationError as error:
            problems = [f"{'.'.join(map(str, problem['loc']))}: {problem['msg']}" for problem in error.errors()]
            return web.json_response({"error": "; ".join(problems)}, status=400)
        except NotHere as error:
            return web.json_response({"error": str(error)}, status=error.status)
        return web.json_response({"in_force_at": time.time()})

    async def remove(request: web.Request) -> web.Response:
        fault_id = request.match_info["id"]
        fault = await faulty.remove(fault_id)
        if fault is None:
            return web.json_response({"error": f"there is no fault {fault_id}"}, status=404)
        return web.json_response({"removed_at": time.time(), "fault": _as_json(fault)})

    app = web.Application(middlewares=[check], client_max_size=MAX_BODY_BYTES)
    app.add_routes([web.get("/faults", list_faults), web.post("/faults", add), web.delete("/faults/{id}", remove)])
    return app


def _as_json(fault: Fault) -> dict[str, Any]:
    shown: dict[str, Any] = json.loads(fault.model_dump_json(by_alias=True, exclude_defaults=True))
    return shown
