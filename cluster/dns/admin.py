"""The DNS server's admin API: ``/ready``, ``/faults``, ``/withdrawn`` and ``/metrics`` as in docs/reference/api.md (shell)."""

import dataclasses
from collections.abc import Mapping

from aiohttp import web
from prometheus_client import CollectorRegistry
from pydantic import BaseModel, ConfigDict, ValidationError

from cluster.faults.fault import Fault, FaultKind
from cluster.zone.http import NotHere, admin_app, exposition


class Withdrawal(BaseModel):
    """The body of ``PUT /withdrawn``: the whole set, so that a repetition changes nothing."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    routers: frozenset[str]


@dataclasses.dataclass(slots=True)
class DnsAdmin:
    """The installed faults and withdrawn routers, and their API. The newest fault for an endpoint wins."""

    endpoints: frozenset[str]
    routers: frozenset[str]
    registry: CollectorRegistry
    ready: bool = False
    withdrawn: frozenset[str] = frozenset()
    """The routers that have been taken out of the endpoints' DNS answers."""
    installed: dict[str, Fault] = dataclasses.field(default_factory=dict)
    """Faults in force, by id."""

    def answers(self) -> Mapping[str, str]:
        """Return how the answers are broken, for each endpoint (or ``any``) that has a fault."""
        return {str(fault.endpoint): str(fault.answer) for fault in self.installed.values()}

    def app(self, token: str | None) -> web.Application:
        """Build the application to serve."""
        app = admin_app(token, self)
        app.add_routes(
            [
                web.get("/ready", self._ready),
                web.get("/metrics", self._metrics),
                web.get("/withdrawn", self._list_withdrawn),
                web.put("/withdrawn", self._withdraw),
            ]
        )
        return app

    async def add(self, fault_id: str, fault: Fault) -> None:
        """Install a DNS fault. Raises :class:`NotHere` if it does not apply here, or its id is in use."""
        if fault.kind is not FaultKind.DNS:
            raise NotHere(422, f"the DNS server cannot apply a {fault.kind} fault, only dns")
        if fault.endpoint not in {*self.endpoints, "any"}:
            known = ", ".join(sorted(self.endpoints))
            raise NotHere(422, f"there is no endpoint {fault.endpoint}; there is {known}, any")
        if fault_id in self.installed:
            raise NotHere(409, f"there is a fault {fault_id} already; remove it first")
        self.installed[fault_id] = fault

    async def remove(self, fault_id: str) -> Fault | None:
        """Remove and return a fault, or return None if there is none with that id."""
        return self.installed.pop(fault_id, None)

    async def _ready(self, _request: web.Request) -> web.Response:
        return web.json_response({"ready": self.ready}, status=200 if self.ready else 503)

    async def _metrics(self, _request: web.Request) -> web.Response:
        return exposition(self.registry)

    async def _list_withdrawn(self, _request: web.Request) -> web.Response:
        return web.json_response({"routers": sorted(self.withdrawn)})

    async def _withdraw(self, request: web.Request) -> web.Response:
        """Replace the set of withdrawn routers. At most half may be withdrawn, since the rest take all the load."""
        try:
            wanted = Withdrawal.model_validate_json(await request.read()).routers
        except ValidationError as error:
            return web.json_response({"error": str(error)}, status=400)
        unknown = sorted(wanted - self.routers)
        if unknown:
            return web.json_response({"error": f"there is no router {', '.join(unknown)}"}, status=422)
        if len(wanted) > len(self.routers) / 2:
            return web.json_response({"error": "at most half of the routers may be taken out of the DNS"}, status=409)
        self.withdrawn = wanted
        return web.json_response({"routers": sorted(wanted)})
