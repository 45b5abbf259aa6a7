"""The canary process's admin HTTP server: /ready, /metrics, /echo and /faults for fault injection (shell)."""

import asyncio
import time
from collections.abc import Callable

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CONTENT_TYPE_LATEST
from pydantic import ValidationError

from canary.client.faults import Fault, Installation
from canary.config import CanaryConfig
from canary.reporting.metrics import Metrics
from fivenines_core.io.access import AccessPolicy, Token, presented_token
from fivenines_core.io.listener import ListenerOptions, listening
from fivenines_core.io.responses import RequestRejected

MAX_BODY_BYTES = 64 * 1024
MAX_FAULTS = 1000


class AdminListener:
    """The admin endpoints: readiness for the supervisor, metrics for Prometheus, and fault injection for drills.

    ``/echo`` returns the current time. Canaries call it to test their own network and clock.
    """

    def __init__(
        self,
        faults: dict[str, Fault],
        hosts: frozenset[str],
        metrics: Metrics,
        config: CanaryConfig,
        not_ready_reason: Callable[[], str | None],
        *,
        is_private: Callable[[], bool],
    ) -> None:
        self._faults = faults
        self._hosts = hosts
        self._metrics = metrics
        admin = Token("canary.admin_token_file", config.admin_token_file)
        read = Token("canary.read_token_file", config.read_token_file)
        self._access = AccessPolicy(admin, read, public=("/ready", "/echo"), own_names=config.own_names)
        self._access.load()
        # If there is an admin token, even listing the faults takes that token, and not the one for reading.
        self._fault_access = AccessPolicy(admin, admin if admin.file else read, own_names=config.own_names)
        self._not_ready_reason = not_ready_reason
        self._is_private = is_private

    async def run(self, host: str, port: int, started: Callable[[], None]) -> None:
        """Serve until cancelled."""
        app = web.Application(client_max_size=MAX_BODY_BYTES, middlewares=[self._guard])
        app.router.add_get("/ready", self._ready)
        app.router.add_get("/metrics", self._show_metrics)
        app.router.add_get("/echo", self._echo)
        app.router.add_get("/faults", self._list)
        app.router.add_post("/faults", self._install)
        app.router.add_delete("/faults/{id}", self._remove)
        options = ListenerOptions(on_dropped=lambda reason: self._metrics.refused.labels(reason).inc())
        async with listening(app, host, port, options):
            started()
            await asyncio.get_running_loop().create_future()

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        try:
            (self._fault_access if request.path.startswith("/faults") else self._access).check(request)
            return await handler(request)
        except RequestRejected:
            self._metrics.refused.labels("no_token").inc()
            raise
        except web.HTTPException as error:
            return self._reject(error.status, f"http_{error.status}", error.reason)

    def _reject(self, status: int, reason: str, text: str) -> web.Response:
        self._metrics.refused.labels(reason).inc()
        return web.json_response({"error": text}, status=status)

    def _may_see_names(self, request: web.Request) -> bool:
        """Return whether the response may name what is monitored.

        If the console is private, that takes a valid token, even where the request itself was let in without one.
        """
        if not self._is_private():
            return True
        token = presented_token(request)
        return self._access.read.matches(token) or self._access.write.matches(token)

    async def _ready(self, request: web.Request) -> web.Response:
        reason = self._not_ready_reason()
        if reason and not self._may_see_names(request):
            reason = "still starting; send the token of canary.read_token_file for the details"
        return web.json_response({"ready": reason is None, "reason": reason}, status=503 if reason else 200)

    async def _show_metrics(self, request: web.Request) -> web.Response:
        page = self._metrics.page(with_names=self._may_see_names(request))
        return web.Response(body=page, headers={"Content-Type": CONTENT_TYPE_LATEST})

    async def _echo(self, _: web.Request) -> web.Response:
        return web.json_response({"at": time.time()})

    async def _list(self, _: web.Request) -> web.Response:
        shown = [{"id": i, "fault": f.model_dump(by_alias=True, exclude_none=True)} for i, f in self._faults.items()]
        return web.json_response({"faults": shown})

    async def _install(self, request: web.Request) -> web.Response:
        try:
            installation = Installation.model_validate_json(await request.read())
        except ValidationError as error:
            problems = "; ".join(f"{'.'.join(map(str, e['loc']))}: {e['msg']}" for e in error.errors())
            return self._reject(400, "malformed", problems)
        fault = installation.fault
        if fault.canary is not None and fault.canary not in self._hosts:
            known_hosts = ", ".join(sorted(self._hosts))
            return self._reject(422, "unknown_host", f"{fault.canary} does not run here; this canary has {known_hosts}")
        if len(self._faults) >= MAX_FAULTS:
            return self._reject(422, "too_many_faults", f"{MAX_FAULTS} faults are in force already")
        self._faults[installation.id] = fault
        return web.json_response({"in_force_at": time.time()})

    async def _remove(self, request: web.Request) -> web.Response:
        if self._faults.pop(request.match_info["id"], None) is None:
            return self._reject(404, "no_such_fault", "no such fault")
        return web.json_response({"removed": request.match_info["id"]})
