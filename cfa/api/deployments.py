"""HTTP endpoints that list deployments, and record one for a pipeline (shell)."""

from aiohttp import web

from cfa.api.operators import OperatorApi, parse_body
from cfa.api.parameters import parse_page, parse_time
from cfa.engine.engine import Engine
from cfa.incidents.actions import OperatorAction
from cfa.state.database import EngineDatabase
from fivenines_core.io.responses import LATEST_TIME, RequestRejected, json_response
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.api_requests import DeploymentBody
from fivenines_core.wire.deployment import Deployments
from fivenines_core.wire.versions import version_text


class DeploymentApi:
    """Handlers for ``/v1/deployments``."""

    def __init__(self, engine: Engine, database: EngineDatabase, operators: OperatorApi) -> None:
        self._engine = engine
        self._database = database
        self._operators = operators

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the routes to ``router``."""
        router.add_get("/v1/deployments", self._list)
        router.add_post("/v1/deployments", self._record)

    async def _list(self, request: web.Request) -> web.Response:
        named = [self._known_service(name) for name in request.query.getall("service", ())]
        services = named or list(self._engine.config.inventory.services)
        since = parse_time(request, "since") or 0.0
        until = parse_time(request, "until") or LATEST_TIME
        found = await self._database.run(self._database.deployments, services, since, until)
        return json_response(Deployments(deployments=found[parse_page(request)], total=len(found)))

    async def _record(self, request: web.Request) -> web.Response:
        """Respond with the new deployment, or with the status 200 and the one that was on record already."""
        body = await parse_body(request, DeploymentBody)
        service = self._known_service(body.service)
        version = version_text(body.version)  # as a header's value is cut, so that the two match
        if not version:
            raise RequestRejected(422, "bad_value", "the version is empty; give it as the service reports it")
        action = OperatorAction(kind="deployed", by=body.by, object_id=version, services=(service,))
        recorded = await self._operators.submit(action)
        latest = self._engine.evaluator.deployments.latest(service)
        return json_response(latest, 201 if latest and latest.at >= recorded.at else 200)

    def _known_service(self, name: str) -> str:
        """Return a service's current name, or reject the request. A pipeline may still use a former name."""
        inventory = self._engine.config.inventory
        service = inventory.renames.name(name)
        if service not in inventory.services:
            similar = similar_names(name, inventory.services)
            remedy = f"try {', '.join(similar)}" if similar else "see: fivenines status"
            raise RequestRejected(404, "unknown_service", f"there is no service {name!r}; {remedy}")
        return service
