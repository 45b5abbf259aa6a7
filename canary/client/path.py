"""Work out the router, storage node and zones that a probe attempt went through (pure).

The sources are the configured ``path_hops`` and the response headers. The alarm engine uses the path to locate a
failure.
"""

import msgspec

from canary.client.faults import Component
from canary.config import CanaryConfig
from canary.config.checks import HttpCheck
from fivenines_core.wire.versions import HEADER_VERSION_PREFIX, VersionLimiter, header_text, version_text

MAX_CACHED_PATHS = 10_000
"""The size limit of the path cache. There are normally few paths, each used many times."""

ADDRESSES_MAX = 16
"""The most addresses of one check that are counted separately per day.

A name may keep resolving to new addresses, and each creates new series.
"""

DAY_SECONDS = 86400.0


class RequestPath(msgspec.Struct, frozen=True, gc=False):
    """The components that one attempt went through; None where unknown."""

    router: str | None = None
    router_zone: str | None = None
    node: str | None = None
    node_zone: str | None = None
    partition: str | None = None
    software_version: str | None = None


class PathMap:
    """Maps addresses and response headers to paths, using the configured routers and zones."""

    def __init__(self, config: CanaryConfig) -> None:
        self._router_at = {hop.address: hop.router for hop in config.path_hops}
        self._zone_of = {hop.router: hop.zone for hop in config.path_hops}
        self._cache: dict[tuple[str | None, ...], RequestPath] = {}
        self._day = 0.0
        self._listed = {check.name: getattr(check, "addresses", ()) for check in config.checks}
        self._addresses: dict[str, set[str]] = {}
        """For each check, its configured addresses and those seen today."""
        self._versions = {
            check.name: (check.version_header, VersionLimiter())
            for check in config.checks
            if isinstance(check, HttpCheck) and check.version_header
        }
        # Longest first: eu-west-node-1 is in zone eu-west, even if there is also a zone eu.
        self._prefixes = tuple((f"{zone}-", zone) for zone in sorted(config.zones, key=len, reverse=True))

    def component_at(self, address: str) -> Component | None:
        """Return the router at ``IP:port``, if it is configured."""
        router = self._router(address)
        return Component(router, self._zone_of[router], "router") if router else None

    def path(self, address: str | None, headers: dict[str, str], partition: str | None) -> RequestPath:
        """Return an attempt's path. The address gives the intended router; the response headers override it."""
        key = (
            address,
            headers.get("x-router"),
            headers.get("x-replica"),
            headers.get("x-partition") or partition,
            headers.get("x-fivenines-version"),
        )
        cached = self._cache.get(key)
        if cached is None:
            if len(self._cache) >= MAX_CACHED_PATHS:
                self._cache.clear()
            cached = self._cache[key] = self._path(*key)
        return cached

    def _path(
        self,
        address: str | None,
        router: str | None,
        node: str | None,
        partition: str | None,
        software_version: str | None,
    ) -> RequestPath:
        router = router or (self._router(address) if address else None)
        node = node or None
        return RequestPath(
            router,
            self._zone_of.get(router) if router else None,
            node,
            self._node_zone(node) if node else None,
            partition,
            version_text(software_version or "") or None,
        )

    def _router(self, address: str) -> str | None:
        return self._router_at.get(address) or self._router_at.get(_ip(address))

    def path_of_check(self, check: str, address: str | None, headers: dict[str, str], at: float) -> RequestPath:
        """Return the path of a check's attempt at UTC time ``at``.

        If the check has several addresses, one that is not a configured hop counts as its own router. A sole address
        does not: it adds nothing to the check's name, and would replace that name in a page.
        """
        path = self.path(address, headers, None)
        if check in self._versions:
            header, versions = self._versions[check]
            version = versions.admit(header_text(headers.get(header, "")), at)
            path = msgspec.structs.replace(path, software_version=version and HEADER_VERSION_PREFIX + version)
        if path.router or not address:
            return path
        if at // DAY_SECONDS != self._day:
            self._day = at // DAY_SECONDS
            self._addresses.clear()
        known, ip = self._addresses.setdefault(check, set(self._listed.get(check, ()))), _ip(address)
        if len(known) < ADDRESSES_MAX:
            known.add(ip)
        return msgspec.structs.replace(path, router=ip) if ip in known and len(known) > 1 else path

    def _node_zone(self, node: str) -> str | None:
        """Return the configured zone that the node's name starts with, if any."""
        return next((zone for prefix, zone in self._prefixes if node.startswith(prefix)), None)


def _ip(address: str) -> str:
    """Return the address without its port, as the configuration writes it."""
    return address.rpartition(":")[0].strip("[]")
