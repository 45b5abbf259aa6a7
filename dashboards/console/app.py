"""The console's HTTP server: pages, the live part of pages, and the judgement's JSON passed on (shell)."""

import asyncio
import gzip
import logging
import re
from functools import lru_cache
from pathlib import Path

import aiohttp
import msgspec
from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry

from collector.contract.access import Access, Token
from collector.contract.answers import Refused
from collector.contract.listener import Options, listening
from dashboards.config import ConsoleConfig
from dashboards.console.metrics import ConsoleMetrics
from dashboards.console.pages import Pages
from dashboards.console.upstream import Answer, Judgement

logger = logging.getLogger("dashboards")

HERE = Path(__file__).parent
CONNECTIONS_MAX = 512
QUERY_VALUE = re.compile(r"[A-Za-z0-9_.:-]{1,64}")
INCIDENT_ID = "[A-Za-z0-9_.:×-]{1,160}"
QUERIES = {"/api/status": (), "/api/incidents": ("state", "since"), "/api/pages": ("since",)}
PUBLIC = ("/api/health",)
LOGIN = 'Basic realm="fivenines", charset="UTF-8"'
"""RFC 7617: makes a browser ask for a user name, which is ignored, and a password, which is the token."""
TAKES_GZIP = re.compile(r"\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))", re.IGNORECASE)
"""RFC 9110 §12.5.3: ``gzip;q=0`` refuses it."""
HEADERS = {
    "Content-Security-Policy": (
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        "base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
}


class Console:
    """Handlers over one judgement."""

    def __init__(self, judgement: Judgement, metrics: ConsoleMetrics, access: Access) -> None:
        self._judgement = judgement
        self._metrics = metrics
        self._pages = Pages(judgement)
        self._access = access
        files = (file for file in (HERE / "static").rglob("*") if file.is_file())
        self._static_files = {f"/{file.relative_to(HERE)}": file for file in files}

    def application(self) -> web.Application:
        """The aiohttp application; bodies are refused beyond a kilobyte, nothing here takes one."""
        app = web.Application(middlewares=[self._guard], client_max_size=1024)
        app.router.add_get("/", self._overview)
        app.router.add_get("/live", self._overview)
        app.router.add_get(f"/incidents/{{id:{INCIDENT_ID}}}", self._incident)
        app.router.add_get(f"/live/incidents/{{id:{INCIDENT_ID}}}", self._incident)
        app.router.add_get("/api/health", self._health)
        for path in QUERIES:
            app.router.add_get(path, self._pass_on)
        app.router.add_get("/metrics", self._own_metrics)
        app.router.add_get("/static/{name:.+}", self._static)
        return app

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Browsers store nothing but static files."""
        response = await self._answer(request, handler)
        response.headers.setdefault("Cache-Control", "no-cache" if request.path.startswith("/static") else "no-store")
        return response

    async def _answer(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """The handler's answer; errors are polite."""
        try:
            if request.match_info.http_exception is None:
                self._access.check(request)
            return await handler(request)
        except Refused as refused:
            self._metrics.refused(f"http_{refused.status}")
            if refused.status != 401:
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

    async def _overview(self, request: web.Request) -> web.Response:
        """``GET /`` and its live part."""
        return _html(request, 200, await self._pages.overview(live=request.path == "/live"))

    async def _incident(self, request: web.Request) -> web.Response:
        """``GET /incidents/ID`` and its live part."""
        live = request.path.startswith("/live/")
        return _html(request, *await self._pages.incident(request.match_info["id"], live=live))

    async def _static(self, request: web.Request) -> web.FileResponse:
        """Only names that were there at the start reach the file system."""
        if request.path not in self._static_files:
            raise web.HTTPNotFound
        return web.FileResponse(self._static_files[request.path])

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


def _html(request: web.Request, status: int, text: str) -> web.Response:
    """An HTML answer, compressed if the browser accepts that."""
    headers = {"Content-Type": "text/html; charset=utf-8", "Vary": "Accept-Encoding"}
    if TAKES_GZIP.search(request.headers.get("Accept-Encoding", "")):
        return web.Response(body=_compressed(text), status=status, headers=headers | {"Content-Encoding": "gzip"})
    return web.Response(body=text.encode(), status=status, headers=headers)


@lru_cache(maxsize=16)
def _compressed(text: str) -> bytes:
    """Once for all browsers that get the same text."""
    return gzip.compress(text.encode(), compresslevel=6)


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
    timeout = aiohttp.ClientTimeout(total=5.0)
    connector = aiohttp.TCPConnector(limit=16)
    async with aiohttp.ClientSession(timeout=timeout, connector=connector) as session:
        judgement = Judgement(config.cfa, session, config.cfa_token_file)
        try:
            async with listening(Console(judgement, metrics, access).application(), config.host, config.port, options):
                logger.info("console listens on http://%s:%d", config.host, config.port)
                if ready is not None:
                    ready.set()
                await asyncio.Event().wait()
        finally:
            await judgement.close()
