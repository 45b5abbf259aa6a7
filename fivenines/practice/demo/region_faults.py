"""Route the requests of ``fivenines fault`` to the right region of the bundled demo store (shell).

Each region runs its own set of processes, which is reached through its own control socket.
"""

from typing import Any

from cluster.faults.fault import Fault
from fivenines.config import Config
from fivenines.config.regions import region_configs
from fivenines.practice.demo.control import ControlClient, ControlError


class RegionFaults:
    """A client that injects, lists and removes faults in any region.

    The first region is the default. The ids of faults in other regions have the region as a prefix, as in ``west/f1``.
    """

    def __init__(self, config: Config) -> None:
        self._default_region = config.cluster.region
        self._clients = {
            name: ControlClient(region_config.state_dir) for name, region_config in region_configs(config).items()
        }

    async def add(self, fault: Fault, lasts: float | None = None) -> dict[str, Any]:
        """Inject a fault in its region, as :meth:`ControlClient.add` does."""
        region = fault.region or self._default_region
        return self._with_region_prefix(region, await self._client(region).add(fault, lasts))

    async def remove(self, fault_id: str) -> dict[str, Any]:
        """Remove a fault from the region that its id names."""
        region, _, local_id = fault_id.rpartition("/")
        region = region or self._default_region
        return self._with_region_prefix(region, await self._client(region).remove(local_id))

    async def faults(self) -> list[dict[str, Any]]:
        """Return the active faults of all regions."""
        return [
            self._with_region_prefix(region, fault)
            for region, client in self._clients.items()
            for fault in await client.faults()
        ]

    def _client(self, region: str) -> ControlClient:
        if region not in self._clients:
            raise ControlError(f"there is no region '{region}'; choose from: {', '.join(self._clients)}")
        return self._clients[region]

    def _with_region_prefix(self, region: str, response: dict[str, Any]) -> dict[str, Any]:
        return response if region == self._default_region else response | {"id": f"{region}/{response['id']}"}
