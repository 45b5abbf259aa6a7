"""Carry out the alarm engine's automatic mitigations on the bundled demo store (shell).

A mitigation is an automatic response to an incident. There are two: withdrawing failing routers (the store's front-end
servers) from DNS until they recover, and rolling back a bad software version. The alarm engine requests them through
the control socket, with the hooks of :mod:`cfa.deployments.mitigation.hooks`.
"""

import asyncio
from typing import Any, Literal

import aiohttp
from pydantic import BaseModel, ConfigDict

from cluster.config.topology import Router, Topology
from cluster.faults.fault import FaultKind
from fivenines.practice.demo.fault_control import FaultControl
from fivenines_core.io.http_client import http_session

REQUEST_TIMEOUT_SECONDS = 2.0


class Order(BaseModel):
    """The body of ``POST /mitigations``.

    ``verb`` applies the mitigation (do), tests if the routers have recovered (check), or reverts it (undo). ``key``
    identifies the mitigation across these requests. ``scope`` names the failing router, zone or version, for example
    ``{"zone": "az1"}``. Further incident fields are meant for other hooks and are ignored.
    """

    model_config = ConfigDict(frozen=True, extra="ignore")

    verb: Literal["do", "check", "undo"]
    key: str
    scope: dict[str, str]


class MitigationRefused(ValueError):
    """No mitigation exists for this scope, or it failed; the message says why."""


class Mitigations:
    """The active mitigations, by key. Each change sends the complete set of withdrawn routers to the name server."""

    def __init__(self, topology: Topology, faults: FaultControl, headers: dict[str, str]) -> None:
        self._topology, self._faults, self._headers = topology, faults, headers
        self._withdrawn: dict[str, frozenset[str]] = {}
        self._lock = asyncio.Lock()

    async def carry_out(self, order: Order) -> bool:
        """Apply, check or undo a mitigation; raise :class:`MitigationRefused` if that is not possible.

        Returns False only if a check finds the routers still unhealthy.
        """
        if set(order.scope) == {"version"}:
            return await self._roll_back(order)
        routers = self._routers(order.scope)
        if order.verb == "check":
            return all(await asyncio.gather(*(self._is_healthy(router) for router in routers)))
        async with self._lock:
            withdrawn = {key: names for key, names in self._withdrawn.items() if key != order.key}
            if order.verb == "do":
                withdrawn[order.key] = frozenset(router.name for router in routers)
            await self._withdraw(frozenset().union(*withdrawn.values()))
            self._withdrawn = withdrawn
        return True

    async def _roll_back(self, order: Order) -> bool:
        """Remove the ``version`` faults that simulate this version; only an operator deploys it again."""
        if order.verb == "do":
            for active in self._faults.active():
                if active.fault.kind is FaultKind.VERSION and active.fault.version == order.scope["version"]:
                    await self._faults.remove(active.id)
        return True

    def _routers(self, scope: dict[str, str]) -> list[Router]:
        """Return the routers that the scope covers: a single router, or all routers of a zone."""
        routers = [
            router
            for router in self._topology.routers
            if (set(scope) == {"router"} and router.name == scope["router"])
            or (set(scope) == {"zone"} and router.zone == scope["zone"])
        ]
        if not routers:
            raise MitigationRefused(f"nothing can be done here about {scope}")
        return routers

    async def _is_healthy(self, router: Router) -> bool:
        """Return True if the router responds to a ping and its zone reports that it is ready."""
        zone = next(zone for zone in self._topology.zones if zone.name == router.zone)
        router_address = next(iter(router.http.values()))
        return all(
            await asyncio.gather(
                self._responds_ok(f"http://{router_address}/"), self._responds_ok(f"http://{zone.admin}/ready")
            )
        )

    async def _responds_ok(self, url: str) -> bool:
        try:
            async with self._session() as session, session.get(url) as response:
                return response.status == 200
        except aiohttp.ClientError, TimeoutError, OSError:
            return False

    async def _withdraw(self, routers: frozenset[str]) -> None:
        url = f"http://{self._topology.dns_admin}/withdrawn"
        try:
            async with (
                self._session() as session,
                session.put(url, json={"routers": sorted(routers)}, headers=self._headers) as response,
            ):
                if response.status != 200:
                    raise MitigationRefused(f"the DNS server refused: {(await response.text())[:300]}")
        except (aiohttp.ClientError, TimeoutError, OSError) as error:
            raise MitigationRefused(f"the DNS server does not answer: {str(error) or type(error).__name__}") from error

    def view(self) -> dict[str, Any]:
        """Return the withdrawn routers, by mitigation key."""
        return {key: sorted(names) for key, names in sorted(self._withdrawn.items())}

    def _session(self) -> aiohttp.ClientSession:
        return http_session(timeout=aiohttp.ClientTimeout(total=REQUEST_TIMEOUT_SECONDS))
