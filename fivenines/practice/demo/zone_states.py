"""Query the bundled demo store for its state and metrics, and run consistency checks ("scrubs") on it (shell).

The store runs as one process per availability zone, each with an admin API. A replication group is the set of replicas
that hold one partition. A scrub compares a group's replicas with each other and with the archived copy of the group's
log.
"""

import asyncio
import contextlib
from typing import Any

import aiohttp
from prometheus_client import Metric
from prometheus_client.parser import text_string_to_metric_families

from cluster.config.topology import Topology
from fivenines.config import Config
from fivenines.embedded import secrets
from fivenines.embedded.wiring import secrets_dir
from fivenines.practice.demo.control import ControlError
from fivenines_core.io.http_client import http_session

SCRUB_TIMEOUT_SECONDS = 120.0
METRICS_TIMEOUT_SECONDS = 0.9


def admin_headers(config: Config) -> dict[str, str]:
    """Return the authorization header for the admin APIs of the local stack's zones."""
    token = secrets.read(secrets_dir(config.state_dir) / "admin_token")
    return {"Authorization": f"Bearer {token}"} if token else {}


def scrub_verdict(groups: dict[str, Any]) -> str:
    """Summarize the scrub results of all groups: ``clean``, or a list of differences and incomplete scrubs.

    A row is ``undecided`` if it was left unrepaired because none of its copies had a majority. A scrub is
    ``complete`` if it compared all of the group's storage replicas.
    """
    differences = [
        f"{name}: {result['mismatches']} differ, {result['repaired']} repaired, {result['undecided']} undecided"
        for name, result in sorted(groups.items())
        if not result["clean"]
    ]
    incomplete = [
        f"{name}: only {', '.join(result['replicas'])}"
        for name, result in sorted(groups.items())
        if not result["complete"]
    ]
    return "; ".join(differences + incomplete) or ("clean" if groups else "nothing was scrubbed")


class ZoneAdminClient:
    """Client for the admin APIs and metrics pages of all zones."""

    def __init__(self, topology: Topology, headers: dict[str, str]) -> None:
        self._urls = [f"http://{zone.admin}" for zone in topology.zones]
        self._metrics_urls = {zone.name: f"http://{zone.admin}/metrics" for zone in topology.zones}
        self._metrics_urls |= {router.name: router.metrics_url for router in topology.routers}
        self._metrics_urls |= {node.name: node.metrics_url for node in topology.nodes}
        self._headers = headers

    async def states(self) -> list[dict[str, Any] | None]:
        """Return ``GET /state`` of every zone, with None for a zone that does not respond."""
        timeout = aiohttp.ClientTimeout(total=3.0)
        async with http_session(headers=self._headers, timeout=timeout) as http:

            async def fetch_state(url: str) -> dict[str, Any] | None:
                try:
                    async with http.get(f"{url}/state") as response:
                        body: dict[str, Any] = await response.json()
                        return body if response.status == 200 else None
                except aiohttp.ClientError, TimeoutError, OSError:
                    return None

            return await asyncio.gather(*(fetch_state(url) for url in self._urls))

    async def metrics(self, names: tuple[str, ...]) -> dict[str, list[Metric]]:
        """Return the metrics with these names from every router, storage node and zone that responds."""
        pages: dict[str, list[Metric]] = {}
        prefixes = ("# TYPE", *names)
        async with http_session(timeout=aiohttp.ClientTimeout(total=METRICS_TIMEOUT_SECONDS)) as http:

            async def fetch_metrics(server: str, url: str) -> None:
                with contextlib.suppress(aiohttp.ClientError, TimeoutError, OSError):
                    async with http.get(url, raise_for_status=True) as response:
                        lines = [line for line in (await response.text()).split("\n") if line.startswith(prefixes)]
                    pages[server] = list(text_string_to_metric_families("\n".join(lines)))

            await asyncio.gather(*(fetch_metrics(server, url) for server, url in self._metrics_urls.items()))
        return pages

    async def scrub(self) -> str:
        """Have each zone scrub the groups that it leads; return ``clean``, or a description of what is wrong."""
        try:
            responses = await self._post_to_each_zone("/scrub")
        except ControlError as error:
            return str(error)
        return scrub_verdict({name: result for response in responses for name, result in response["groups"].items()})

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """Compare all global tables with the other regions and return the results; raise :class:`ControlError`."""
        return [
            comparison
            for response in await self._post_to_each_zone("/scrub/regions")
            for comparison in response["comparisons"]
        ]

    async def _post_to_each_zone(self, path: str) -> list[dict[str, Any]]:
        timeout, results = aiohttp.ClientTimeout(total=SCRUB_TIMEOUT_SECONDS), []
        async with http_session(headers=self._headers, timeout=timeout) as http:
            for url in self._urls:
                try:
                    async with http.post(url + path, raise_for_status=True) as response:
                        results.append(await response.json())
                except (aiohttp.ClientError, TimeoutError, OSError) as error:
                    raise ControlError(f"{url} did not scrub: {str(error) or type(error).__name__}") from error
        return results
