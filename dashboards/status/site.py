"""Serve one status page with its JSON, feed, badges, logo and assets (shell)."""

import gzip
import logging
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import msgspec
from aiohttp import web

from dashboards.config import ConsoleConfig
from dashboards.status.budget import TimeBudget
from dashboards.status.feed import atom_feed, feed_id
from dashboards.status.rendering import render_badge, render_page
from dashboards.status.source import Snapshot, SummarySource
from fivenines_core.io.logo import Logo, read_logo
from fivenines_core.io.responses import RequestRejected, accepts_gzip
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.renames import Renames
from fivenines_core.model.status_page import StatusPage

logger = logging.getLogger("dashboards")

ASSETS = {file.name: file for file in (Path(__file__).parent / "static").iterdir()}
HEADERS = {
    # There is no frame-ancestors: the page has no controls, so any site may show it in a frame.
    "Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'",
    "Cross-Origin-Resource-Policy": "cross-origin",
    "Cache-Control": "private, no-cache",
}
BADGE_HEADERS = HEADERS | {"Cache-Control": "private, max-age=30"}
LOGO_HEADERS = HEADERS | {
    # An SVG that is opened by itself must run no script, because the operator's token is stored under this origin.
    "Content-Security-Policy": "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox",
    "Cache-Control": "private, max-age=300",
}


class _Document(NamedTuple):
    snapshot: Snapshot
    plain: bytes
    compressed: bytes


class Site:
    """The handlers of one status page. Each document is rendered once for each snapshot."""

    def __init__(
        self, page: StatusPage, config: ConsoleConfig, source: SummarySource, budget: TimeBudget, logo: Logo | None
    ) -> None:
        self.page = page
        self._config = config
        self._source = source
        self._budget = budget
        self._logo = logo
        self._documents: dict[str, _Document] = {}

    @property
    def has_logo(self) -> bool:
        """True if the page has a logo that could be read."""
        return self._logo is not None

    @property
    def has_subscriptions(self) -> bool:
        """True if visitors can subscribe to the page by mail."""
        if self._config.subscribing_needs_url and self.page.url is None:
            return False
        return self._config.has_subscriptions and self.page.is_open

    async def close(self) -> None:
        """Cancel the refresh that is in progress."""
        await self._source.close()

    async def html(self, request: web.Request) -> web.Response:
        """Serve the page, with or without a slash at the end of its path."""
        # A browser resolves relative links against the path up to its last slash. So the links on "/status" must begin
        # with "status/", and those on "/status/" need nothing.
        last_segment = request.path.rpartition("/")[2]
        render = partial(
            render_page,
            page=self.page,
            folder=f"{last_segment}/" if last_segment else "",
            has_logo=self.has_logo,
            has_subscriptions=self.has_subscriptions,
        )
        return self._respond(request, await self._source.snapshot(), render, "text/html")

    async def json(self, request: web.Request) -> web.Response:
        """Serve the summary."""
        return await self._data(request, lambda snapshot: msgspec.json.encode(snapshot.summary), "application/json")

    async def feed(self, request: web.Request) -> web.Response:
        """Serve the Atom feed."""
        own_id = feed_id(self.page, self._config.region)
        return await self._data(request, lambda snapshot: atom_feed(snapshot.summary, own_id), "application/atom+xml")

    async def badge(self, request: web.Request) -> web.Response:
        """Serve a badge. A former name finds it too, because badges are embedded in other people's pages."""
        name = Renames(self._config.renamed).name(counted_form(request.match_info["name"]))
        service = await self._source.service(name)
        if service is None:
            raise not_found()
        summary = (await self._source.snapshot()).summary
        body = render_badge(service, request.match_info["kind"], has_contract_ended=bool(summary.contract_ended_on))
        return web.Response(body=body, content_type="image/svg+xml", charset="utf-8", headers=BADGE_HEADERS)

    async def logo(self, _request: web.Request) -> web.Response:
        """Serve the logo."""
        if self._logo is None:
            raise not_found()
        return web.Response(body=self._logo.body, content_type=self._logo.content_type, headers=LOGO_HEADERS)

    async def asset(self, request: web.Request) -> web.FileResponse:
        """Serve a style, script or icon. Only names that existed at startup reach the file system."""
        if request.match_info["name"] not in ASSETS:
            raise not_found()
        return web.FileResponse(ASSETS[request.match_info["name"]], headers=HEADERS)

    async def _data(self, request: web.Request, render: Callable[[Snapshot], bytes], content_type: str) -> web.Response:
        """Respond to a program. Scripts of other sites may read the data only if the page is open."""
        snapshot = await self._source.snapshot()
        response = self._respond(request, snapshot, render, content_type)
        if not snapshot.has_history:
            response.set_status(503)
        if self.page.is_open:
            response.headers["Access-Control-Allow-Origin"] = "*"
        return response

    def _respond(
        self, request: web.Request, snapshot: Snapshot, render: Callable[[Snapshot], bytes], content_type: str
    ) -> web.Response:
        document = self._documents.get(request.path)
        if document is None or document.snapshot is not snapshot:
            with self._budget.spending():
                body = render(snapshot)
                document = _Document(snapshot, body, gzip.compress(body, compresslevel=6))
            self._documents[request.path] = document
        headers = HEADERS | {"Content-Type": f"{content_type}; charset=utf-8", "Vary": "Accept-Encoding"}
        if accepts_gzip(request):
            return web.Response(body=document.compressed, headers=headers | {"Content-Encoding": "gzip"})
        return web.Response(body=document.plain, headers=headers)


def not_found() -> RequestRejected:
    """Return the refusal for whatever is not published. It is the same for every name."""
    return RequestRejected(404, "not_found", "there is nothing at this address")


def logo_in(file: Path | None) -> Logo | None:
    """Return the logo, or None if there is none that can be read."""
    try:
        return read_logo(file) if file else None
    except ValueError as error:
        logger.warning("a status page has no logo: %s", error)
        return None
