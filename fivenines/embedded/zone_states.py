"""What the zones of the embedded store say of themselves: their groups, and a scrub of all that they lead (shell)."""

import asyncio
import contextlib
from typing import Any

import aiohttp
from prometheus_client import Metric
from prometheus_client.parser import text_string_to_metric_families

from cluster.config.topology import Topology
from fivenines.config import Config
from fivenines.embedded import secrets
from fivenines.embedded.control import ControlError
from fivenines.embedded.wiring import secrets_dir

SCRUB_SECONDS = 120.0
METRICS_SECONDS = 0.9


def admin_headers(config: Config) -> dict[str, str]:
    """What a request to the zones' admin APIs of this folder's stack shows."""
    token = secrets.read(secrets_dir(config.state_dir) / "admin_token")
    return {"Authorization": f"Bearer {token}"} if token else {}


def scrub_verdict(groups: dict[str, Any]) -> str:
    """What ``POST /scrub`` of all zones says, in a word, or in as many as are needed."""
    wrong = [
        f"{name}: {view['mismatches']} differ, {view['repaired']} repaired, {view['undecided']} undecided"
        for name, view in sorted(groups.items())
        if not view["clean"]
    ]
    partial = [f"{name}: only {', '.join(v['replicas'])}" for name, v in sorted(groups.items()) if not v["complete"]]
    return "; ".join(wrong + partial) or ("clean" if groups else "nothing was scrubbed")


class ZoneStates:
    """The admin APIs of all zones."""

    def __init__(self, topology: Topology, headers: dict[str, str]) -> None:
        self._urls = [f"http://{zone.admin}" for zone in topology.zones]
        self._pages = {zone.name: f"http://{zone.admin}/metrics" for zone in topology.zones}
        self._pages |= {router.name: router.metrics_url for router in topology.routers}
        self._pages |= {node.name: node.metrics_url for node in topology.nodes}
        self._headers = headers
        self.count = len(self._urls)

    async def states(self) -> list[dict[str, Any] | None]:
        """``GET /state`` of every zone; None of one that does not answer."""
        timeout = aiohttp.ClientTimeout(total=3.0)
        async with aiohttp.ClientSession(headers=self._headers, timeout=timeout) as http:

            async def one(url: str) -> dict[str, Any] | None:
                try:
                    async with http.get(f"{url}/state") as answer:
                        body: dict[str, Any] = await answer.json()
                        return body if answer.status == 200 else None
                except (aiohttp.ClientError, TimeoutError, OSError):
                    return None

            return await asyncio.gather(*(one(url) for url in self._urls))

    async def metrics(self, names: tuple[str, ...]) -> dict[str, list[Metric]]:
        """The samples of these names, from every router, storage node and zone that answers."""
        pages: dict[str, list[Metric]] = {}
        wanted = ("# TYPE", *names)
        async with aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=METRICS_SECONDS)) as http:

            async def one(server: str, url: str) -> None:
                with contextlib.suppress(aiohttp.ClientError, TimeoutError, OSError):
                    async with http.get(url, raise_for_status=True) as answer:
                        lines = [line for line in (await answer.text()).split("\n") if line.startswith(wanted)]
                    pages[server] = list(text_string_to_metric_families("\n".join(lines)))

            await asyncio.gather(*(one(server, url) for server, url in self._pages.items()))
        return pages

    async def scrub(self) -> str:
        """``clean`` when every zone has compared all replicas that it leads, with the archive, and nothing differs; or what does."""
        try:
            answers = await self._scrubs("/scrub")
        except ControlError as error:
            return str(error)
        return scrub_verdict({name: view for answer in answers for name, view in answer["groups"].items()})

    async def scrub_regions(self) -> list[dict[str, Any]]:
        """The comparisons of all global tables with the other regions, now. Raises :class:`ControlError`."""
        return [one for answer in await self._scrubs("/scrub/regions") for one in answer["comparisons"]]

    async def _scrubs(self, path: str) -> list[dict[str, Any]]:
        timeout, answers = aiohttp.ClientTimeout(total=SCRUB_SECONDS), []
        async with aiohttp.ClientSession(headers=self._headers, timeout=timeout) as http:
            for url in self._urls:
                try:
                    async with http.post(url + path, raise_for_status=True) as answer:
                        answers.append(await answer.json())
                except (aiohttp.ClientError, TimeoutError, OSError) as error:
                    raise ControlError(f"{url} did not scrub: {str(error) or type(error).__name__}") from error
        return answers
