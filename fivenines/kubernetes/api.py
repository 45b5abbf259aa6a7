"""List the Ingresses and HTTPRoutes of one entry from the API server (shell)."""

import os
from http import HTTPStatus
from pathlib import Path
from typing import NamedTuple

import aiohttp
import msgspec

from fivenines.config.discover import KubernetesEntry
from fivenines.kubernetes.objects import HttpRoute, Ingress, RoutingObject
from fivenines_core.io.certificates import verifying_context
from fivenines_core.io.http_client import http_session
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.model.listening import listener_url

SERVICE_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
PAGE_SIZE = 500
TIMEOUT_SECONDS = 10.0
_REMEDIES: dict[int, str] = {
    HTTPStatus.BAD_REQUEST: "check the selector",
    HTTPStatus.UNAUTHORIZED: "check token_file",
    HTTPStatus.FORBIDDEN: "give its account the right to list ingresses and httproutes",
}


class ListingFailed(Exception):
    """The objects could not be listed. The message gives the cause and, if it is known, a remedy."""


class _PageMetadata(msgspec.Struct):
    next_page: str = msgspec.field(name="continue", default="")


class _Page[Item](msgspec.Struct):
    items: list[Item] | None
    metadata: _PageMetadata


class _Status(msgspec.Struct):
    message: str = ""


class _Kind(NamedTuple):
    api: str
    plural: str
    page_type: type[_Page[Ingress]] | type[_Page[HttpRoute]]
    is_optional: bool


_KINDS = (
    _Kind("networking.k8s.io/v1", "ingresses", _Page[Ingress], is_optional=False),
    _Kind("gateway.networking.k8s.io/v1", "httproutes", _Page[HttpRoute], is_optional=True),
)


async def list_objects(entry: KubernetesEntry) -> list[RoutingObject]:
    """Return all of an entry's objects, or raise :class:`ListingFailed`. The token is read anew, as it may be rotated."""
    server = entry.server or _own_server()
    token_file = entry.token_file or (None if entry.server else SERVICE_ACCOUNT / "token")
    ca_file = entry.ca_file or (None if entry.server else SERVICE_ACCOUNT / "ca.crt")
    paths = [f"namespaces/{name}/" for name in entry.namespaces] or [""]
    timeout = aiohttp.ClientTimeout(total=TIMEOUT_SECONDS)
    objects = []
    try:
        tls = verifying_context(ca_file) if ca_file else None
        async with http_session(tls, headers=bearer_header(token_file), timeout=timeout) as session:
            for kind in _KINDS:
                for path in paths:
                    objects += await _list(session, f"{server}/apis/{kind.api}/{path}{kind.plural}", kind, entry)
    except TimeoutError:
        raise ListingFailed(f"{server} does not answer within {TIMEOUT_SECONDS:g} s") from None
    except msgspec.DecodeError as error:
        raise ListingFailed(f"{server} does not answer as Kubernetes does ({error}); check server") from None
    except (aiohttp.ClientError, OSError, ValueError) as error:
        raise ListingFailed(f"cannot ask {server}: {error}") from None
    return objects


def _own_server() -> str:
    if host := os.environ.get("KUBERNETES_SERVICE_HOST"):
        return listener_url(host, int(os.environ.get("KUBERNETES_SERVICE_PORT", "443")), tls=True)
    raise ListingFailed("fivenines does not run in a cluster; set server, token_file and ca_file")


async def _list(session: aiohttp.ClientSession, url: str, kind: _Kind, entry: KubernetesEntry) -> list[RoutingObject]:
    objects: list[RoutingObject] = []
    query = {"limit": str(PAGE_SIZE), "labelSelector": entry.selector}
    while True:
        async with session.get(url, params=query, allow_redirects=False) as response:
            body = await response.read()
        if response.status == HTTPStatus.NOT_FOUND and kind.is_optional:  # the Gateway API is not installed
            return []
        if response.status != HTTPStatus.OK:
            raise ListingFailed(_refusal(response.status, body, kind))
        page = msgspec.json.decode(body, type=kind.page_type)
        objects += page.items or []
        if not page.metadata.next_page:
            return objects
        query["continue"] = page.metadata.next_page


def _refusal(status: int, body: bytes, kind: _Kind) -> str:
    try:
        message = msgspec.json.decode(body, type=_Status).message
    except msgspec.DecodeError:
        message = ""
    cause = f"HTTP {status} for {kind.plural}"
    return "; ".join(filter(None, (cause, _REMEDIES.get(status), message)))
