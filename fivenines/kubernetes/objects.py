"""Read the fields of Ingresses and HTTPRoutes that say which hosts and paths they serve (pure)."""

import re
from collections.abc import Iterable
from typing import ClassVar

import msgspec

_PLAIN_START = re.compile(r"/[\w./~%-]*", re.ASCII)
"""A path may be a pattern, such as ``/api(/|$)(.*)``. Its plain start is then the best guess at a page."""


class _Fields(msgspec.Struct, frozen=True, rename="camel"):
    """Some fields of an object, under the API's spelling of their names."""


class _Metadata(_Fields, frozen=True):
    namespace: str
    name: str
    creation_timestamp: str = ""
    """In UTC and to the second, so it sorts as text."""
    annotations: dict[str, str] = {}


def _shortest(paths: Iterable[str]) -> str:
    starts = (_PLAIN_START.match(path) for path in paths)
    return min((start[0].rstrip(".") if start else "/" for start in starts), key=len)


class _IngressPath(_Fields, frozen=True):
    path: str = "/"


class _IngressPaths(_Fields, frozen=True):
    paths: list[_IngressPath] = []


class _IngressRule(_Fields, frozen=True):
    host: str = ""
    http: _IngressPaths = _IngressPaths()


class _IngressTls(_Fields, frozen=True):
    hosts: list[str] = []


class _IngressSpec(_Fields, frozen=True):
    rules: list[_IngressRule] = []
    tls: list[_IngressTls] = []


class Ingress(_Fields, frozen=True):
    """An Ingress of ``networking.k8s.io/v1``."""

    kind_name: ClassVar[str] = "Ingress"
    metadata: _Metadata
    spec: _IngressSpec = _IngressSpec()

    def paths_by_host(self) -> dict[str, str]:
        """Return the shortest path of each host. The host is empty for a rule that serves all."""
        paths: dict[str, list[str]] = {}
        for rule in self.spec.rules or [_IngressRule()]:
            paths.setdefault(rule.host, []).extend(each.path for each in rule.http.paths or [_IngressPath()])
        return {host: _shortest(own) for host, own in paths.items()}

    def has_tls(self, host: str) -> bool:
        """Return whether it asks for a certificate for a host. An entry without hosts stands for all."""
        names = {host, f"*.{host.partition('.')[2]}"}
        return any(not entry.hosts or not names.isdisjoint(entry.hosts) for entry in self.spec.tls)


class _PathMatch(_Fields, frozen=True):
    value: str = "/"


class _RouteMatch(_Fields, frozen=True):
    path: _PathMatch = _PathMatch()


class _RouteRule(_Fields, frozen=True):
    matches: list[_RouteMatch] = []
    backend_refs: list[_Fields] = []


class _RouteSpec(_Fields, frozen=True):
    hostnames: list[str] = []
    rules: list[_RouteRule] = []


class HttpRoute(_Fields, frozen=True):
    """An HTTPRoute of ``gateway.networking.k8s.io/v1``."""

    kind_name: ClassVar[str] = "HTTPRoute"
    metadata: _Metadata
    spec: _RouteSpec = _RouteSpec()

    def paths_by_host(self) -> dict[str, str]:
        """Return the shortest path of each host. A route that only redirects serves none."""
        rules = [rule for rule in self.spec.rules if rule.backend_refs]
        paths = [match.path.value for rule in rules for match in rule.matches or [_RouteMatch()]]
        if not paths:
            return {}
        return dict.fromkeys(self.spec.hostnames or [""], _shortest(paths))

    def has_tls(self, _host: str) -> bool:
        """Return False, because only its Gateway knows."""
        return False


RoutingObject = Ingress | HttpRoute
