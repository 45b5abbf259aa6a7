"""The console's HTTP server: routing, login, security headers and a proxy for the alarm engine's JSON (shell)."""

import asyncio
import logging
import re
from pathlib import Path

import msgspec
from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry

from dashboards.config import ConsoleConfig
from dashboards.console.actions import ActionRoutes
from dashboards.console.customer_pages import CustomerPages
from dashboards.console.downtime_page import DowntimePage
from dashboards.console.engine_client import AlarmEngineClient, EngineResponse, Unavailable
from dashboards.console.excluding_pages import ExcludingPages
from dashboards.console.extension import Extension, MakeExtension
from dashboards.console.histories import HistoryCache
from dashboards.console.link_pages import LinkPages
from dashboards.console.metrics import ConsoleMetrics
from dashboards.console.pages import OperatorPages
from dashboards.console.part_pages import PartPages
from dashboards.console.pings import PingRoutes
from dashboards.console.publishing_pages import PublishingPages
from dashboards.console.rendering import Renderer
from dashboards.console.reports import ReportPages
from dashboards.console.visitors import Visitors
from dashboards.status.routes import StatusRoutes
from fivenines_core.io.access import READ_METHODS, AccessPolicy, Token
from fivenines_core.io.http_client import http_session
from fivenines_core.io.listener import ListenerOptions, listening
from fivenines_core.io.responses import RequestRejected
from fivenines_core.model.listening import listener_url
lazy from dashboards.subscribing.routes import SubscriptionRoutes

logger = logging.getLogger("dashboards")

HERE = Path(__file__).parent
CONNECTIONS_MAX = 512
QUERY_VALUE = re.compile(r"[A-Za-z0-9_.:-]{1,64}")
BODY_BYTES_MAX = 16 * 1024
PROXIED_QUERY_PARAMETERS = {"/api/status": (), "/api/incidents": ("state", "since"), "/api/pages": ("since",)}
PUBLIC_PATHS = ("/api/health",)
LOGIN_CHALLENGE = 'Basic realm="fivenines", charset="UTF-8"'
"""The challenge (RFC 7617) that makes a browser prompt for a user name, which is ignored, and the token as password."""
CONTENT_SECURITY_POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
)
DEFAULT_HEADERS = {
    "Content-Security-Policy": CONTENT_SECURITY_POLICY,
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cache-Control": "no-store",
}
"""Headers that a response may override. Reports, badges and static files do so."""
HEADERS = {
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
}


class Console:
    """The console's web application, backed by one alarm engine."""

    def __init__(
        self,
        config: ConsoleConfig,
        engine: AlarmEngineClient,
        metrics: ConsoleMetrics,
        access: AccessPolicy,
        extension: Extension,
    ) -> None:
        self._config = config
        self._engine = engine
        self._metrics = metrics
        self._extension = extension
        self._visitors = Visitors(config, engine, access, extension)
        self._renderer = Renderer(config, engine, extension)
        self._links = LinkPages(engine, self._renderer, self._visitors)
        self._static_files = {file.name: file for file in (HERE / "static").iterdir()}

    def application(self) -> web.Application:
        """Build the aiohttp application with all routes."""
        app = web.Application(middlewares=[self._guard], client_max_size=BODY_BYTES_MAX)
        app.on_response_prepare.append(_add_default_headers)
        renderer, histories = self._renderer, HistoryCache(self._engine)
        OperatorPages(self._engine, histories, renderer).add_routes(app.router)
        PartPages(self._engine, histories, renderer).add_routes(app.router)
        PublishingPages(self._engine, renderer).add_routes(app.router)
        ReportPages(self._engine, renderer).add_routes(app.router)
        ExcludingPages(self._engine, renderer).add_routes(app.router)
        CustomerPages(self._engine, renderer).add_routes(app.router)
        DowntimePage(self._engine, renderer).add_routes(app.router)
        status_routes = StatusRoutes(self._config, self._engine.get)
        status_routes.add_routes(app)
        if self._config.has_subscriptions:
            SubscriptionRoutes(self._engine.send_for_visitor).add_routes(app, status_routes)
        self._links.add_routes(app.router)
        ActionRoutes(self._engine, self._visitors, renderer.clear_cache).add_routes(app.router)
        PingRoutes(self._engine).add_routes(app.router)
        self._extension.add_routes(app.router, self._visitors.user)
        app.router.add_get("/api/health", self._health)
        for path in PROXIED_QUERY_PARAMETERS:
            app.router.add_get(path, self._proxy)
        app.router.add_get("/metrics", self._own_metrics)
        app.router.add_get("/static/{name:.+}", self._static)
        app.router.add_get("/ack/static/{name}", self._static)  # for pages under /ack, which need no login
        return app

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Check the login, run the handler, and turn HTTP errors into JSON responses."""
        try:
            # Only reads of existing routes are checked here. A route that changes something is authorised separately.
            is_read = request.match_info.http_exception is None and request.method in READ_METHODS
            if is_read and not await self._visitors.may_read(request):
                return self._ask_for_login(request)
            return await handler(request)
        except RequestRejected as refused:
            self._metrics.count_rejection(f"http_{refused.status}")
            raise
        except Unavailable as error:  # without the alarm engine, a session cannot be checked
            return self._links.unavailable(request, error)
        except web.HTTPException as http_error:
            if http_error.status >= 400:
                self._metrics.count_rejection(f"http_{http_error.status}")
                return web.json_response({"error": http_error.reason, "path": request.path}, status=http_error.status)
            raise

    def _ask_for_login(self, request: web.Request) -> web.Response:
        """Refuse a reader. The browser prompts for a token only if there is a read token, or at ``/token``."""
        self._metrics.count_rejection("http_401")
        if self._config.private:
            detail = "Open your sign-in link in this browser. To make one, run: fivenines users add NAME"
            response = self._links.page(request, "Please sign in", detail, 401, is_private=True)
        else:
            detail = "log in with any user name, and the token of console.read_token_file as the password"
            response = RequestRejected(401, "unauthorized", detail).to_response()
        wants_password = self._config.read_token_file or request.path == "/token"
        response.headers["WWW-Authenticate"] = LOGIN_CHALLENGE if wants_password else 'Bearer realm="fivenines"'
        return response

    async def _static(self, request: web.Request) -> web.FileResponse:
        """Serve a static file. Only names that existed at startup reach the file system."""
        if request.match_info["name"] not in self._static_files:
            raise web.HTTPNotFound
        return web.FileResponse(self._static_files[request.match_info["name"]], headers={"Cache-Control": "no-cache"})

    async def _health(self, _request: web.Request) -> web.Response:
        """Respond with 200 if the alarm engine is ready, else 503 with the reason, within the client's timeout."""
        response = await self._engine.get("/ready")
        if response.status == 200:
            return web.json_response({"ready": True})
        return web.json_response(
            {"ready": False, "reason": response.problem or _not_ready_reason(response)}, status=503
        )

    async def _proxy(self, request: web.Request) -> web.Response:
        """Relay the alarm engine's JSON unchanged, forwarding the known query parameters and rejecting others."""
        allowed = PROXIED_QUERY_PARAMETERS[request.path]
        for name, value in request.query.items():
            if name not in allowed or not QUERY_VALUE.fullmatch(value):
                self._metrics.count_rejection("query")
                message = (
                    f"unknown or malformed query parameter: {name[:64]}; known here: {', '.join(allowed) or 'none'}"
                )
                return web.json_response({"error": message}, status=400)
        query = "&".join(f"{name}={request.query[name]}" for name in allowed if name in request.query)
        response = await self._engine.get(f"/v1/{request.path.removeprefix('/api/')}{'?' + query if query else ''}")
        if response.problem is not None:
            return web.json_response({"error": response.problem}, status=503)
        return web.Response(body=response.body, status=response.status, content_type="application/json")

    async def _own_metrics(self, _request: web.Request) -> web.Response:
        """Serve the console's own metrics."""
        body, content_type = self._metrics.render()
        return web.Response(body=body, headers={"Content-Type": content_type})


async def _add_default_headers(_request: web.Request, response: web.StreamResponse) -> None:
    for name, value in DEFAULT_HEADERS.items():
        response.headers.setdefault(name, value)


def _not_ready_reason(response: EngineResponse) -> str:
    """Return the alarm engine's stated reason for not being ready, or else describe its status code."""
    try:
        reason = msgspec.json.decode(response.body, type=dict[str, object]).get("reason")
    except msgspec.DecodeError:
        reason = None
    return str(reason) if reason else f"The alarm engine responded with HTTP {response.status}"


async def run(
    config: ConsoleConfig,
    ready: asyncio.Event | None = None,
    registry: CollectorRegistry | None = None,
    extension: MakeExtension = Extension,
) -> None:
    """Serve the console until cancelled, setting ``ready`` once it listens. Raises OSError if the port is taken."""
    metrics = ConsoleMetrics(registry)
    read = Token("console.read_token_file", config.read_token_file)
    access = AccessPolicy(read=read, public=PUBLIC_PATHS, own_names=config.own_names)
    access.load()
    options = ListenerOptions(
        connections_max=CONNECTIONS_MAX,
        headers=HEADERS,
        on_dropped=lambda reason: metrics.count_rejection(f"{reason}_connections"),
        on_response=lambda _request, status: metrics.count_response(status),
    )
    async with http_session() as session:
        engine = AlarmEngineClient(config.cfa, session, config.cfa_token_file)
        app = Console(config, engine, metrics, access, extension(engine)).application()
        try:
            async with listening(app, config.host, config.port, options):
                logger.info("console listens on %s", listener_url(config.host, config.port))
                if ready is not None:
                    ready.set()
                await asyncio.Event().wait()
        finally:
            await engine.close()
