"""The console's HTTP server: routes, access, and the alarm engine's JSON passed on (shell)."""

import asyncio
import logging
import re
from pathlib import Path

import aiohttp
import msgspec
from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry

from dashboards.config import ConsoleConfig
from dashboards.console.actions import Actions
from dashboards.console.histories import Histories
from dashboards.console.metrics import ConsoleMetrics
from dashboards.console.pages import Pages
from dashboards.console.rendering import Renderer
from dashboards.console.reports import ReportPages
from dashboards.console.status_page import StatusPage
from dashboards.console.upstream import Answer, Judgement
from fivenines_core.io.access import READING, Access, Token
from fivenines_core.io.listener import Options, listening
from fivenines_core.io.responses import Refused

logger = logging.getLogger("dashboards")

HERE = Path(__file__).parent
CONNECTIONS_MAX = 512
QUERY_VALUE = re.compile(r"[A-Za-z0-9_.:-]{1,64}")
BODY_BYTES_MAX = 16 * 1024
QUERIES = {"/api/status": (), "/api/incidents": ("state", "since"), "/api/pages": ("since",)}
PUBLIC = ("/api/health",)
LOGIN = 'Basic realm="fivenines", charset="UTF-8"'
"""RFC 7617: makes a browser ask for a user name, which is ignored, and a password, which is the token."""
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'self'; frame-ancestors 'none'"
)
DEFAULT_HEADERS = {
    "Content-Security-Policy": POLICY,
    "Cross-Origin-Resource-Policy": "same-origin",
    "Cache-Control": "no-store",
}
"""Reports, badges and static files set their own."""
HEADERS = {
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
}


class Console:
    """Handlers over one judgement."""

    def __init__(self, config: ConsoleConfig, judgement: Judgement, metrics: ConsoleMetrics, access: Access) -> None:
        self._config = config
        self._judgement = judgement
        self._metrics = metrics
        self._access = access
        self._static_files = {file.name: file for file in (HERE / "static").iterdir()}

    def application(self) -> web.Application:
        """The aiohttp application."""
        app = web.Application(middlewares=[self._guard], client_max_size=BODY_BYTES_MAX)
        app.on_response_prepare.append(_add_default_headers)
        renderer, histories = Renderer(self._config), Histories(self._judgement)
        Pages(self._judgement, histories, renderer).add_routes(app.router)
        ReportPages(self._judgement, renderer).add_routes(app.router)
        StatusPage(self._config, self._judgement, histories, renderer).add_routes(app.router)
        Actions(self._judgement, renderer.forget).add_routes(app.router)
        app.router.add_get("/status/static/{name}", self._static)
        app.router.add_get("/api/health", self._health)
        for path in QUERIES:
            app.router.add_get(path, self._pass_on)
        app.router.add_get("/metrics", self._own_metrics)
        app.router.add_get("/static/{name:.+}", self._static)
        return app

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """The handler's answer; errors are polite."""
        try:
            if request.match_info.http_exception is None and self._needs_login(request):
                self._access.check(request)
            return await handler(request)
        except Refused as refused:
            self._metrics.refused(f"http_{refused.status}")
            if refused.status != 401 or request.method not in READING:
                raise
            detail = "log in with any user name, and the token of console.read_token_file as the password"
            response = Refused(401, refused.word, detail).answer()
            response.headers["WWW-Authenticate"] = LOGIN
            return response
        except web.HTTPException as refusal:
            if refusal.status >= 400:
                self._metrics.refused(f"http_{refusal.status}")
                return web.json_response({"error": refusal.reason, "path": request.path}, status=refusal.status)
            raise

    def _needs_login(self, request: web.Request) -> bool:
        """Actions carry the operator's token instead, and published services are open to everyone."""
        is_published = bool(self._config.public_services) and request.rel_url.parts[1:2] == ("status",)
        return request.method in READING and not is_published

    async def _static(self, request: web.Request) -> web.FileResponse:
        """Only names that were there at the start reach the file system."""
        if request.match_info["name"] not in self._static_files:
            raise web.HTTPNotFound
        return web.FileResponse(self._static_files[request.match_info["name"]], headers={"Cache-Control": "no-cache"})

    async def _health(self, _request: web.Request) -> web.Response:
        """200 when the judgement is ready, else 503 with the reason; answers within the upstream's patience."""
        answer = await self._judgement.get("/ready")
        if answer.status == 200:
            return web.json_response({"ready": True})
        return web.json_response({"ready": False, "reason": answer.problem or _reason(answer)}, status=503)

    async def _pass_on(self, request: web.Request) -> web.Response:
        """The judgement's JSON as it is; known query parameters go along."""
        known = QUERIES[request.path]
        for name, value in request.query.items():
            if name not in known or not QUERY_VALUE.fullmatch(value):
                self._metrics.refused("query")
                message = f"unknown or malformed query parameter: {name[:64]}; known here: {', '.join(known) or 'none'}"
                return web.json_response({"error": message}, status=400)
        query = "&".join(f"{name}={request.query[name]}" for name in known if name in request.query)
        answer = await self._judgement.get(f"/v1/{request.path.removeprefix('/api/')}{'?' + query if query else ''}")
        if answer.problem is not None:
            return web.json_response({"error": answer.problem}, status=503)
        return web.Response(body=answer.body, status=answer.status, content_type="application/json")

    async def _own_metrics(self, _request: web.Request) -> web.Response:
        """The console's own metrics."""
        body, content_type = self._metrics.page()
        return web.Response(body=body, headers={"Content-Type": content_type})


async def _add_default_headers(_request: web.Request, response: web.StreamResponse) -> None:
    for name, value in DEFAULT_HEADERS.items():
        response.headers.setdefault(name, value)


def _reason(answer: Answer) -> str:
    """Why the judgement is not ready, in its own words if it has some."""
    try:
        said = msgspec.json.decode(answer.body, type=dict[str, object]).get("reason")
    except msgspec.DecodeError:
        said = None
    return str(said) if said else f"The alarm engine answered {answer.status}"


async def run(
    config: ConsoleConfig, ready: asyncio.Event | None = None, registry: CollectorRegistry | None = None
) -> None:
    """Serve the console until cancelled; sets ``ready`` once it listens. Raises OSError when the port is taken."""
    metrics = ConsoleMetrics(registry)
    access = Access(read=Token("console.read_token_file", config.read_token_file), public=PUBLIC)
    access.load()
    options = Options(
        connections_max=CONNECTIONS_MAX,
        headers=HEADERS,
        on_dropped=lambda reason: metrics.refused(f"{reason}_connections"),
        on_answer=lambda _request, status: metrics.answered(status),
    )
    async with aiohttp.ClientSession() as session:
        judgement = Judgement(config.cfa, session, config.cfa_token_file)
        app = Console(config, judgement, metrics, access).application()
        try:
            async with listening(app, config.host, config.port, options):
                logger.info("console listens on http://%s:%d", config.host, config.port)
                if ready is not None:
                    ready.set()
                await asyncio.Event().wait()
        finally:
            await judgement.close()
