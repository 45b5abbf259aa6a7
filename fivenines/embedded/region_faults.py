"""Sends each fault to the stack of its region (shell)."""

from typing import Any

from cluster.faults.fault import Fault
from fivenines.config import Config
from fivenines.config.regions import regions
from fivenines.embedded.control import ControlClient, ControlError


class RegionFaults:
    """A fault without ``region`` goes to the first region. Those of other regions have ids such as ``west/f1``."""

    def __init__(self, config: Config) -> None:
        self._first = config.cluster.region
        self._clients = {name: ControlClient(its.state_dir) for name, its in regions(config).items()}

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """See :class:`ControlClient`."""
        region = fault.region or self._first
        return self._named(region, await self._client(region).add(fault, lasts))

    async def remove(self, identity: str) -> dict[str, Any]:
        """See :class:`ControlClient`."""
        region, _, local = identity.rpartition("/")
        region = region or self._first
        return self._named(region, await self._client(region).remove(local))

    async def faults(self) -> list[dict[str, Any]]:
        """Those of all regions."""
        return [self._named(region, one) for region, client in self._clients.items() for one in await client.faults()]

    def _client(self, region: str) -> ControlClient:
        if region not in self._clients:
            raise ControlError(f"there is no region '{region}'; there is: {', '.join(self._clients)}")
        return self._clients[region]

    def _named(self, region: str, answer: dict[str, Any]) -> dict[str, Any]:
        return answer if region == self._first else answer | {"id": f"{region}/{answer['id']}"}
