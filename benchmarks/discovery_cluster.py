"""The Ingresses of :mod:`benchmarks.discovery` in a real API server, and a proxy that answers for their hosts."""

import asyncio
import ssl
import time
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path

import aiohttp
from aiohttp import web

from tests.deployed.control_plane import Cluster
from tests.deployed.routed_cluster import DOMAIN, site

NAMESPACES = [f"team-{number}" for number in range(10)]


def host_of(name: str) -> str:
    """Return the host of a site, which is also the name of its service."""
    return f"{name}.{DOMAIN}"


class Ingresses:
    """Creates and deletes them as the cluster's administrator."""

    def __init__(self, cluster: Cluster) -> None:
        self._home = cluster.shell.folder / "control-plane"
        self._server = f"https://127.0.0.1:{cluster.port}"
        self._token, *_ = (self._home / "tokens.csv").read_text().split(",")
        tls = ssl.create_default_context(cafile=self._home / "apiserver.crt")
        self.session = aiohttp.ClientSession(
            self._server,
            headers={"Authorization": f"Bearer {self._token}"},
            connector=aiohttp.TCPConnector(ssl=tls, limit=8),
            raise_for_status=True,
        )

    def entry(self, folder: Path, namespaces: list[str]) -> dict[str, object]:
        """Return the settings that discover these namespaces."""
        (folder / "token").write_text(self._token)
        files = {"token_file": str(folder / "token"), "ca_file": str(self._home / "apiserver.crt")}
        return {"domains": [DOMAIN], "namespaces": namespaces, "server": self._server, **files}

    async def add_namespaces(self, names: Iterable[str]) -> None:
        """Create namespaces."""
        for name in names:
            await self._request("POST", "/api/v1/namespaces", {"metadata": {"name": name}})

    async def add(self, name: str, namespace: str, **annotations: str) -> None:
        """Create the Ingress of a site."""
        *_, ingress = site(name, 80, namespace)
        ingress["metadata"]["annotations"] = {f"fivenines/{key}": value for key, value in annotations.items()}
        await self._request("POST", f"/apis/networking.k8s.io/v1/namespaces/{namespace}/ingresses", ingress)

    async def delete(self, name: str, namespace: str) -> None:
        """Delete it."""
        await self._request("DELETE", f"/apis/networking.k8s.io/v1/namespaces/{namespace}/ingresses/{name}")

    async def _request(self, method: str, path: str, body: object = None) -> None:
        async with self.session.request(method, path, json=body) as response:
            await response.read()


class Hosts:
    """An HTTP proxy for which every host answers 200, unless it is in ``statuses``. It notes the time of each probe."""

    def __init__(self) -> None:
        self.statuses: dict[str, int] = {}
        self.probed_at: defaultdict[str, list[float]] = defaultdict(list)

    async def answer(self, request: web.BaseRequest) -> web.Response:
        """Answer a probe. The trial of a new host asks for HTTPS first."""
        if request.method == "CONNECT":
            refusal = web.Response(status=502)
            refusal.force_close()
            return refusal
        self.probed_at[request.host].append(time.time())
        return web.Response(status=self.statuses.get(request.host, 200), text="ok")


class Webhook:
    """Keeps the text of each message with the time of its arrival, and answers after so many seconds."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self.messages: list[tuple[float, str]] = []
        self.keys: list[str] = []

    async def answer(self, request: web.BaseRequest) -> web.Response:
        """Take a message."""
        self.messages.append((time.time(), (await request.json())["commonAnnotations"]["description"]))
        self.keys.append(request.headers["Idempotency-Key"])
        await asyncio.sleep(self._seconds)
        return web.Response()

    def times_of(self, heading: str, host: str) -> list[float]:
        """Return when the messages with this first word came that name a host."""
        return [at for at, text in self.messages if text.startswith(heading) and host in text]
