"""Assemble the alarm engine's HTTP application and serve its status, incident and metrics routes (shell).

Also holds the middleware for access control and load shedding. The API is described in ``docs/reference/api.md``.
"""

import asyncio
import logging
import ssl
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from typing import Any

from aiohttp import web
from aiohttp.typedefs import Handler
from msgspec.structs import replace
from prometheus_client import CollectorRegistry
from prometheus_client.exposition import CONTENT_TYPE_LATEST, generate_latest

from cfa.api.budgets import list_budgets
from cfa.api.by_location import ByLocationApi
from cfa.api.daily_counts import DailyCounts
from cfa.api.deployments import DeploymentApi
from cfa.api.incident_figures import parts_file, with_downtime
from cfa.api.location_metrics import location_metrics
from cfa.api.metrics import MAX_SCOPES_PER_KIND, CfaMetrics, matrix_metrics, render_in_chunks
from cfa.api.mute_names import NameCheck
from cfa.api.notices import NoticeApi
from cfa.api.operators import OperatorApi
from cfa.api.overload_watch import OverloadWatch
from cfa.api.part_routes import PartsApi
from cfa.api.people.routes import OWN_PROOF_PATHS, PeopleApi
from cfa.api.pings import PingApi
from cfa.api.publishing import PublishingApi
from cfa.api.service_routes import SEARCH_PARAMETERS, ServicesApi
from cfa.api.status_page import StatusPageApi
from cfa.config import CfaConfig
from cfa.engine.engine import Engine
from cfa.engine.views import filter_by_kind, status_view
from cfa.incidents.incident import Incident
from cfa.messages.view import incident_view
from cfa.services.incident_downtime import IncidentDowntimes
from cfa.services.live import LiveUptime
from cfa.services.metrics import service_metrics
from cfa.state.database import EngineDatabase
from fivenines_core.io.access import READ_METHODS, AccessPolicy, Token
from fivenines_core.io.responses import RequestRejected, json_response, parse_timestamp
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.api_groups import GroupList, GroupMembers
from fivenines_core.wire.api_monitoring import Delivery, FailedTask, Health
from fivenines_core.wire.api_requests import WARNING_HEADER
from fivenines_core.wire.api_status import Status
from fivenines_core.wire.api_subscriptions import VISITOR_PATHS
from fivenines_core.wire.ping import PING_PATH
lazy from cfa.api.openapi.description import describe

logger = logging.getLogger("cfa.api")

MAX_CONCURRENT_REQUESTS = 64
MAX_REQUEST_BYTES = 16 * 1024
STATUS_CACHE_SECONDS = 0.25
"""Lifetime of the cached status, which many viewers request at once."""
ONLY_IN_MEMORY = (
    "The alarm engine cannot write to its disk. If it restarts before it can, your latest changes are lost."
)


def build_access(config: CfaConfig) -> AccessPolicy:
    """Build the API's access rules from its token files. The replication route ``/v1/changes`` checks its own token."""
    operator = Token("cfa.operator_token_file", config.operator_token_file)
    read = Token("cfa.read_token_file", config.read_token_file)
    return AccessPolicy(operator, read, public=("/ready", "/v1/changes"), own_names=config.own_names)


class Api:
    """The HTTP API. Only operators' actions, the pings of jobs and subscriptions change the engine or the database."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        metrics: CfaMetrics,
        registry: CollectorRegistry,
        *,
        delivery: Callable[[], Delivery] = Delivery,
        failed_tasks: Callable[[], list[FailedTask]] = list,
        uptime: LiveUptime | None = None,
        ledger_tls: ssl.SSLContext | None = None,
    ) -> None:
        """Create the API. ``delivery`` and ``failed_tasks`` return those sections of the status."""
        self._engine = engine
        self._database = database
        self._metrics = metrics
        self._registry = registry
        self._delivery = delivery
        self._failed_tasks = failed_tasks
        self._overload = OverloadWatch()
        self._status: Status | None = None
        self._status_built_at = 0.0
        self._in_flight: Counter[str] = Counter()
        self.refused: Counter[str] = Counter()
        self.services = ServicesApi(engine, database, uptime or LiveUptime(engine, database), self._with_health)
        self._downtimes = IncidentDowntimes(self.services.uptime)
        self.parts = PartsApi(engine, self.services.uptime)
        names = NameCheck(engine, database, self.current_status, self.parts)
        self.operators = OperatorApi(engine, database, names, ledger_tls)
        daily_counts = DailyCounts(engine.config, self.services.catalogue.store, ledger_tls)
        self.status_pages = StatusPageApi(engine, database, self.services, daily_counts)
        self._by_location: ByLocationApi | None = None
        self._access = build_access(engine.config)
        self._people = PeopleApi(engine, database, self._access, self.operators.submit)

    def application(self) -> web.Application:
        """Build the aiohttp application."""
        app = web.Application(client_max_size=MAX_REQUEST_BYTES, middlewares=[self._guard, self._limit])
        app.cleanup_ctx.append(self._overload.while_serving)
        app.router.add_get("/v1/status", self.status)
        app.router.add_get("/v1/availability", self.availability)
        app.router.add_get("/v1/incidents", self.incidents)
        app.router.add_get("/v1/incidents/{id}", self.incident)
        app.router.add_get("/v1/incidents/{id}/parts.csv", self.parts_of_incident)
        app.on_cleanup.append(lambda _: self._downtimes.close())
        app.router.add_get("/v1/pages", self.pages)
        app.router.add_get("/v1/locations", self.locations)
        app.router.add_get("/v1/groups", self.groups)
        app.router.add_get("/v1/openapi.json", _openapi)
        self.services.add_routes(app.router)
        app.router.add_get("/v1/budgets", partial(list_budgets, self.services, self._engine.config.inventory))
        self.parts.add_routes(app)
        self._people.add_routes(app.router)
        self.operators.add_routes(app.router)
        app.router.add_get("/v1/status-page", self.status_pages.get)
        app.on_cleanup.append(lambda _: self.status_pages.close())
        PublishingApi(self._engine, self.operators, self.services, self.status_pages).add_routes(app.router)
        NoticeApi(self.operators, self.services, self._engine.config.status_pages).add_routes(app.router)
        DeploymentApi(self._engine, self._database, self.operators).add_routes(app.router)
        PingApi(self._engine.config.jobs, self._engine.pings).add_routes(app.router)
        app.router.add_get("/ready", self.ready)
        app.router.add_get("/metrics", self.metrics)
        return app

    def add_ledger_routes(self, app: web.Application, ledger_tls: ssl.SSLContext | None) -> None:
        """Add the route of the figures by location, which reads from the collectors."""
        by_location = self._by_location = ByLocationApi(self._engine, self.services, ledger_tls)
        app.router.add_get("/v1/by-location", by_location.get)
        app.on_cleanup.append(lambda _: by_location.close())

    @web.middleware
    async def _guard(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Check access and read the request body. This runs before ``_limit``, so a slow sender occupies no slot."""
        try:
            if request.path == PING_PATH:  # it checks the job's token
                return await handler(request)
            # The status page's visitors subscribe through these paths, which need only the permission to read.
            if request.path in VISITOR_PATHS:
                self._access.check_read(request)
            # The handlers of ``OWN_PROOF_PATHS`` check a signed link or a session themselves.
            if request.path in (*OWN_PROOF_PATHS, *VISITOR_PATHS):
                await request.read()
                return await handler(request)
            await self._people.authorize(request)
            # A request that matches no route has an ``http_exception``, and does not count against the rate limit.
            is_change = request.method not in READ_METHODS and request.match_info.http_exception is None
            if is_change:
                await self.operators.admit(request)
            response = await handler(request)
        except RequestRejected as refused:
            self.refused[refused.code] += 1
            raise
        if is_change and self._database.is_in_memory:
            response.headers[WARNING_HEADER] = ONLY_IN_MEMORY
        return response

    @web.middleware
    async def _limit(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Limit the number of concurrent requests, and turn errors into JSON responses."""
        if request.path == PING_PATH:  # pings have their own queue, because many jobs report in the same second
            return await handler(request)
        callers = "visitors" if request.path in VISITOR_PATHS else "team"  # each have their own slots
        if self._in_flight[callers] >= MAX_CONCURRENT_REQUESTS:
            self.refused["busy"] += 1
            return _error_response(503, "busy: try again in a second")
        self._in_flight[callers] += 1
        try:
            return await handler(request)
        except web.HTTPException as error:
            self.refused[str(error.status)] += 1
            return _error_response(error.status, error.text or error.reason)
        except RequestRejected:
            raise
        except Exception:
            logger.exception("%s %s failed", request.method, request.path)
            return _error_response(500, "the alarm engine could not answer: its log says why")
        finally:
            self._in_flight[callers] -= 1

    async def status(self, _: web.Request) -> web.Response:
        """Serve ``GET /v1/status``."""
        return json_response(self.current_status())

    def current_status(self) -> Status:
        """Return the evaluator's status plus the engine's own health, cached for a short time."""
        now = time.monotonic()
        if self._status is None or now - self._status_built_at > STATUS_CACHE_SECONDS:
            self._status = self.compute_status()
            self._status_built_at = now
        return self._status

    def compute_status(self, limit: int | None = None) -> Status:
        """Compute :meth:`current_status` without the cache, with up to ``limit`` scopes of each kind."""
        engine = self._engine
        status = status_view(engine.evaluator, engine.now(), limit, engine.counter_incidents())
        status = replace(
            status, cells_answered=len(engine.progress.responding_cells), cells_expected=engine.config.matrix_cells
        )
        return self._with_health(status)

    def _with_health[HealthT: Health](self, body: HealthT) -> HealthT:
        """Fill in what the evaluator does not know: the state of the feeds, the deliveries and the background tasks."""
        reason = self._reason_not_ready()
        return replace(
            body,
            ready=reason is None,
            reason=reason,
            feed_error=self._engine.feed_error,
            feeds=[replace(feed, url=without_secrets(feed.url)) for feed in self._engine.feeds],
            delivery=self._delivery(),
            tasks=self._failed_tasks(),
            is_overloaded=self._overload.is_overloaded,
            sample_until=self._engine.config.inventory.sample_until,
        )

    async def groups(self, _request: web.Request) -> web.Response:
        """Serve ``GET /v1/groups``."""
        groups = self._engine.config.inventory.groups()
        return json_response(
            GroupList(groups=[GroupMembers(title=title, services=members) for title, members in groups.items()])
        )

    async def locations(self, _: web.Request) -> web.Response:
        """Serve ``GET /v1/locations``."""
        return json_response(self._engine.evaluator.locations(self._engine.now()))

    async def availability(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/availability?scope=KIND``."""
        rows = self.current_status().availability
        kind = request.query.get("scope")
        if kind is not None:
            rows = filter_by_kind(rows, kind)
        return json_response({"at": self._engine.now(), "availability": rows})

    async def incidents(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/incidents?state=&since=``: open incidents in their current state, closed ones as ended."""
        state = request.query.get("state", "all")
        if state not in ("open", "closed", "all"):
            raise web.HTTPBadRequest(text="state must be open, closed or all")
        since = parse_timestamp(request, "since", 0.0)
        if not SEARCH_PARAMETERS.isdisjoint(request.query):
            return await self.services.search(request, state, since)
        stored = await self._database.run(self._database.incidents, since)
        return json_response({"incidents": await self._with_recipients(self.current_incidents(stored, state, since))})

    def current_incidents(self, stored: list[Incident], state: str, since: float) -> list[dict[str, Any]]:
        """Merge the stored incidents with the evaluator's live ones, and return them as JSON, newest first."""
        evaluated = self._engine.evaluator.incidents()
        live = [incident for incident in evaluated if incident.closed_at is None or incident.closed_at >= since]
        by_id = {incident.id: incident for incident in (*stored, *live)}
        newest = sorted(by_id.values(), key=lambda incident: (incident.opened_at, incident.id), reverse=True)
        inventory = self._engine.config.inventory
        return [incident_view(incident, inventory) for incident in newest if state in ("all", incident.state)]

    async def incident(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/incidents/ID?wait=false``."""
        incident_id = request.match_info["id"]
        incident = await self.operators.incident_json(incident_id)
        if incident is None:
            raise web.HTTPNotFound(text=f"no incident {incident_id}")
        incident["services"] = self.services.catalogue.services_of(Incident.from_json(incident))
        is_patient = request.query.get("wait") != "false"
        downtime = await self._downtimes.of(incident_id, incident["services"], is_patient=is_patient)
        return json_response((await self._with_recipients([with_downtime(incident, downtime)]))[0])

    async def parts_of_incident(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/incidents/ID/parts.csv``."""
        incident = await self.operators.known_incident(request.match_info["id"])
        downtime = await self._downtimes.of(
            incident.id, self.services.catalogue.services_of(incident), is_patient=False
        )
        await downtime.refresh.wait()
        if not downtime.outages:
            raise RequestRejected(404, "no_downtime", f"no downtime of {incident.id} can be read")
        return parts_file(incident.id, downtime.parts)

    async def _with_recipients(self, incidents: list[dict[str, Any]]) -> list[dict[str, Any]]:
        return await self._database.run(self._database.with_deliveries, incidents)

    async def pages(self, request: web.Request) -> web.Response:
        """Serve ``GET /v1/pages?since=``."""
        return json_response(
            {"pages": await self._database.run(self._database.pages, parse_timestamp(request, "since", 0.0))}
        )

    def _reason_not_ready(self) -> str | None:
        engine = self._engine
        if not engine.is_receiving:
            return f"not fed: {engine.feed_error or 'the collector has nothing new'}"
        # The engine waits for a result from each cell, a combination of zone, check, operation and connection type.
        # But an ``unusable`` check, such as one that lacks a file, never has a result. It gets a ticket, and must not
        # keep the engine unready for ever.
        locations = engine.evaluator.fleet.locations
        can_all_answer = not any(
            each.unusable for name, each in locations.items() if name not in engine.config.inventory.joined
        )
        if can_all_answer and len(engine.progress.responding_cells) < engine.config.matrix_cells:
            return f"{len(engine.progress.responding_cells)} of {engine.config.matrix_cells} cells have answered"
        return None

    async def ready(self, _: web.Request) -> web.Response:
        """Serve ``GET /ready``."""
        reason = self._reason_not_ready()
        if reason is None:
            return json_response({"ready": True})
        return json_response({"ready": False, "reason": reason}, status=503)

    async def metrics(self, _: web.Request) -> web.Response:
        """Serve ``GET /metrics``."""
        self._metrics.pending = await self._database.run(self._database.pending_counts)
        self._metrics.pages = await self._database.run(self._database.pages_by_event)
        status = status_view(self._engine.evaluator, self._engine.now(), MAX_SCOPES_PER_KIND)
        self._metrics.status, self._metrics.refused = status, self.refused
        body = generate_latest(self._registry)
        blips = await self.services.blip_counts()
        figures = await self._by_location.figures() if self._by_location else None
        body += await render_in_chunks(
            matrix_metrics(status.matrix),
            service_metrics(await self.services.board(), blips),
            self.parts.metrics(),
            location_metrics(self._engine.evaluator.locations(self._engine.now()), figures),
        )
        return web.Response(body=body, headers={"Content-Type": CONTENT_TYPE_LATEST})


async def _openapi(_: web.Request) -> web.Response:
    return json_response(await asyncio.to_thread(describe))


def _error_response(status: int, reason: str) -> web.Response:
    return json_response({"error": reason}, status)
