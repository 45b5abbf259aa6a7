"""HTTP endpoints that list the status pages, say where a message would appear, and publish an update (shell)."""

from collections.abc import Iterable, Sequence

from aiohttp import web

from cfa.api.operators import OperatorApi, parse_body
from cfa.api.public.addressees import UpdateAddressees
from cfa.api.public.summary import names_on
from cfa.api.public.windows import PageWindows
from cfa.api.service_routes import ServicesApi
from cfa.api.status_page import StatusPageApi
from cfa.engine.engine import Engine
from cfa.incidents.actions import OperatorAction
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.status_page import StatusPage
from fivenines_core.wire.api_requests import UpdateBody
from fivenines_core.wire.api_status_pages import PageLink, PageList, UpdatePreview
from fivenines_core.wire.part import Part, parts_among


class PublishingApi:
    """Handlers for ``/v1/status-pages`` and ``/v1/incidents/ID/publish``."""

    def __init__(self, engine: Engine, operators: OperatorApi, services: ServicesApi, content: StatusPageApi) -> None:
        self._engine = engine
        self._operators = operators
        self._services = services
        self._content = content
        self._pages = engine.config.status_pages

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the routes to ``router``."""
        router.add_get("/v1/status-pages", self._list)
        router.add_get("/v1/status-pages/for-update", self._for_update)
        router.add_get("/v1/status-pages/for-notice", self._for_notice)
        router.add_get("/v1/status-pages/for-maintenance", self._for_maintenance)
        router.add_post("/v1/incidents/{id}/publish", self._publish)

    def _link(self, page: StatusPage, idle_parts: Iterable[str] = ()) -> PageLink:
        return PageLink(
            name=page.name,
            title=page.title,
            path=page.path,
            url=self._engine.config.status_page_url(page),
            services=page.services,
            idle_parts=tuple(idle_parts),
            customer=page.customer,
        )

    async def _list(self, request: web.Request) -> web.Response:
        if request.query.get("idle_parts") == "false":  # finding them reads the ledger
            return json_response(PageList(pages=tuple(map(self._link, self._pages))))
        counts = (await self._content.situation()).part_counts

        def is_idle(part: Part) -> bool:
            """Return whether the ledger has been read, and has no requests of a part that a page shows."""
            return counts is not None and not counts.sums_of(part.service, part.name)

        links = []
        for page in self._pages:
            # A customer who has left is expected to make no requests.
            parts = [] if page.has_ended_by(self._engine.now()) else parts_among(page.shown)
            links.append(self._link(page, map(str, filter(is_idle, parts))))
        return json_response(PageList(pages=tuple(links)))

    def _reached(self, pages: Iterable[StatusPage]) -> tuple[PageLink, ...]:
        """Return those of the pages that show a new message. That of a contract which has ended shows none."""
        return tuple(self._link(page) for page in pages if not page.has_ended_by(self._engine.now()))

    async def _for_notice(self, request: web.Request) -> web.Response:
        names = {counted_form(name) for name in request.query.getall("service", [])}
        inventory = self._engine.config.inventory
        pages = [page for page in self._pages if not names or page.concerned_by(names, inventory)]
        return json_response(PageList(pages=self._reached(pages)))

    async def _for_maintenance(self, request: web.Request) -> web.Response:
        mute = self._engine.evaluator.triage.mutes.get(request.query.get("id", ""))
        if mute is None or mute.kind != "maintenance":
            raise RequestRejected(404, "unknown_silence", "there is no such window; see: fivenines maintenance list")
        situation = await self._content.situation()
        pages = []
        for page in self._pages:
            windows = PageWindows(situation, page.name, names_on(page, situation))
            if windows.announces(mute):
                pages.append(page)
        return json_response(PageList(pages=self._reached(pages)))

    async def _for_update(self, request: web.Request) -> web.Response:
        typed = request.query.getall("to", [])
        addressees = await self._addressees(request.query.get("incident", ""), typed)
        pages = self._reached(addressees.readers(typed).pages)
        return json_response(UpdatePreview(pages=pages, must_choose=addressees.must_choose, choices=addressees.choices))

    async def _publish(self, request: web.Request) -> web.Response:
        body = await parse_body(request, UpdateBody)
        name = request.match_info["id"]
        addressees = await self._addressees(name, body.to)
        if addressees.must_choose and not body.to:
            reason = f"{name} may concern only some customers, so say whom the update is for"
            raise RequestRejected(422, "bad_value", f"{reason}: {addressees.examples()}")
        readers = addressees.readers(body.to)
        pages = tuple(page.name for page in readers.pages)
        await self._operators.submit(
            OperatorAction(
                kind="publish", by=body.by, object_id=name, text=body.text, services=readers.services, pages=pages
            )
        )
        return json_response(await self._operators.incident_json(name) or {})

    async def _addressees(self, name: str, typed: Sequence[str]) -> UpdateAddressees:
        """Return to whom an incident's update can go. Raises ``RequestRejected`` if a ``typed`` name is not among them."""
        incident = await self._operators.known_incident(name)
        services = self._services.catalogue.services_of(incident)
        addressees = UpdateAddressees(incident, services, self._engine.config, self._services.uptime.calculator())
        if unknown := addressees.unknown(typed):
            reason = f"no status page or report shows {unknown[0]!r} in this incident"
            raise RequestRejected(422, "bad_value", f"{reason}; choose from: {addressees.examples()}")
        return addressees
