"""The admin API of a zone's process: readiness, state, metrics, injected faults and scrubs (shell).

A *scrub* checks that all copies of a partition hold the same rows.
"""

import dataclasses
import time
from collections.abc import Mapping
from typing import Any

from aiohttp import web
from prometheus_client import CollectorRegistry

from cluster.config import ClusterConfig
from cluster.config.topology import Zone
from cluster.contract.build import build_version
from cluster.contract.formats import NEWEST
from cluster.control import global_tables
from cluster.regions.replicator import Replicator
from cluster.routing.memds import MemDs
from cluster.scrub.schedule import GroupScrub
from cluster.transport.hub import Hub
from cluster.zone.components import ZoneComponents
from cluster.zone.fault_actions import FaultActions
from cluster.zone.http import admin_app, exposition


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class ZoneAdmin:
    """A zone's reports on its own state.

    ``zone_of`` maps each component of the region to its zone. ``memds`` is the zone's in-memory directory of tables and
    their partitions. ``replicators`` send the writes of global tables to other regions.
    """

    config: ClusterConfig
    zone: Zone
    zone_of: Mapping[str, str]
    hub: Hub
    memds: MemDs
    components: ZoneComponents
    actions: FaultActions
    replicators: Mapping[str, Replicator]
    registry: CollectorRegistry = dataclasses.field(default_factory=CollectorRegistry)
    """The metrics of the zone's components that have no ``/metrics`` endpoint of their own."""

    def app(self, token: str | None) -> web.Application:
        """Return the application to serve."""
        app = admin_app(token, self.actions)
        app.add_routes(
            [
                web.get("/ready", self._ready),
                web.get("/state", self._state),
                web.get("/metrics", self._metrics),
                web.get("/scrub", self._scrubs),
                web.post("/scrub", self._scrub),
                web.get("/scrub/regions", self._region_scrubs),
                web.post("/scrub/regions", self._region_scrubs),
            ]
        )
        return app

    async def _ready(self, _request: web.Request) -> web.Response:
        reason = self.unready()
        if reason is None:
            status = 200
        elif self.components.refused():
            status = 507  # a node cannot open its disk, and waiting alone does not help
        else:
            status = 503
        return web.json_response({"ready": reason is None, "reason": reason}, status=status)

    async def _state(self, _request: web.Request) -> web.Response:
        return web.json_response(self.state())

    async def _metrics(self, _request: web.Request) -> web.Response:
        return exposition(self.registry)

    async def _scrubs(self, _request: web.Request) -> web.Response:
        return web.json_response({"groups": self.scrubs()})

    async def _scrub(self, _request: web.Request) -> web.Response:
        return web.json_response({"groups": await self.scrub()})

    async def _region_scrubs(self, request: web.Request) -> web.Response:
        return web.json_response({"comparisons": await self.region_scrubs(now=request.method == "POST")})

    async def region_scrubs(self, *, now: bool) -> list[dict[str, Any]]:
        """Return how the global tables' partitions that this zone leads compare with the other regions.

        If ``now`` is True, compare them first; otherwise return the latest results.
        """
        found = []
        for replicator in list(self.replicators.values()):
            found += await replicator.scrub() if now else replicator.scrubs()
        return [{**dataclasses.asdict(comparison), "clean": comparison.clean} for comparison in found]

    def unready(self) -> str | None:
        """Return the reason why this zone cannot serve everything yet, or None if it can."""
        wanted = {table.name for table in self.config.tables if self.config.region in self.config.regions_of(table)}
        if not wanted <= self.memds.names():
            return f"tables are being created: {', '.join(sorted(wanted - self.memds.names()))}"
        for table in filter(None, map(self.memds.table, sorted(wanted))):
            if table.replication != global_tables.configured(self.config, table.name):
                return f"table {table.name} was created with other settings of global, regions or witness: restore them, or rename it"
        for name in self.zone.nodes_and_routers:
            if not self.components.up(name):
                return f"{name} is down"
        nodes = self.components.nodes()
        wanted_groups = self.memds.groups_on(self.zone_of, self.zone.name)
        missing = wanted_groups - {group for node in nodes.values() for group in node.groups}
        if missing:
            return f"replicas are being made: {', '.join(sorted(missing))}"
        for name, node in nodes.items():
            for group in node.groups.values():
                # Only members count: a replica that was removed, or never joined, hears no leader.
                if group.replica.leader_hint is None and name in group.partition.replicas:
                    return f"{group.name} has no leader yet"
        return None

    def state(self) -> dict[str, Any]:
        """Return the components that run here, and the view of every replica."""
        nodes = self.components.nodes()
        return {
            "zone": self.zone.name,
            "version": build_version(),
            "at": time.time(),
            "connected": sorted(self.hub.connected()),
            "format": {"reads": NEWEST, "writes": self.hub.formats.writes},
            "transport_refusals": dict(self.hub.refusals),
            "memds": {"name": self.memds.name, "version": self.memds.version},
            "routers": {router.name: {"up": self.components.up(router.name)} for router in self.zone.routers},
            "nodes": {
                node.name: {
                    "up": node.name in nodes,
                    "paused": node.name in nodes and nodes[node.name].paused,
                    "groups": [dataclasses.asdict(view) for view in nodes[node.name].views()]
                    if node.name in nodes
                    else [],
                }
                for node in self.zone.nodes
            },
        }

    def scrubs(self) -> dict[str, Any]:
        """Return the last scrub of each group that is led in this zone."""
        found: dict[str, GroupScrub] = {}
        for node in self.components.nodes().values():
            found |= node.scrub.views()
        return _as_json(found)

    async def scrub(self) -> dict[str, Any]:
        """Scrub every group that is led in this zone, and return the results by group."""
        found: dict[str, GroupScrub] = {}
        for node in self.components.nodes().values():
            found |= await node.scrub.now()
        return _as_json(found)


def _as_json(scrubs: dict[str, GroupScrub]) -> dict[str, Any]:
    return {name: {**dataclasses.asdict(scrub), "clean": scrub.clean} for name, scrub in sorted(scrubs.items())}
