"""Which router, which node, which zones an attempt went through, as far as is known (pure)."""

import msgspec

from canary.client.faults import Component
from canary.config import CanaryConfig
from canary.config.checks import HttpCheck
from fivenines_core.wire.versions import GATE_ONLY, Versions, header_text, version_text

KNOWN_MAX = 10_000
"""Ways that are remembered: there are few, and each is gone again and again."""

ADDRESSES_MAX = 16
"""Addresses of a check that are told apart in a day: a name may have ever new ones, and each becomes a dimension of its counts."""

DAY_SECONDS = 86400.0


class Path(msgspec.Struct, frozen=True, gc=False):
    """The way of one attempt; None where nobody said."""

    router: str | None = None
    router_zone: str | None = None
    node: str | None = None
    node_zone: str | None = None
    partition: str | None = None
    software_version: str | None = None


class Map:
    """What the configuration says about addresses and names."""

    def __init__(self, config: CanaryConfig) -> None:
        self._router_at = {hop.address: hop.router for hop in config.path_hops}
        self._zone_of = {hop.router: hop.zone for hop in config.path_hops}
        self._known: dict[tuple[str | None, ...], Path] = {}
        self._day = 0.0
        self._listed = {check.name: getattr(check, "addresses", ()) for check in config.checks}
        self._addresses: dict[str, set[str]] = {}
        """Of each check: those that are listed there, and those of today."""
        self._versions = {
            check.name: (check.version_header, Versions())
            for check in config.checks
            if isinstance(check, HttpCheck) and check.version_header
        }
        # Longest first: eu-west-node-1 is of zone eu-west, though there may be a zone eu.
        self._prefixes = tuple((f"{zone}-", zone) for zone in sorted(config.zones, key=len, reverse=True))

    def component_at(self, address: str) -> Component | None:
        """The router behind ``IP:port``, if the configuration knows it."""
        router = self._router(address)
        return Component(router, self._zone_of[router], "router") if router else None

    def path(self, address: str | None, headers: dict[str, str], partition: str | None) -> Path:
        """The way of an attempt: the address says which router was meant, the answer's headers correct it."""
        said = (
            address,
            headers.get("x-router"),
            headers.get("x-replica"),
            headers.get("x-partition") or partition,
            headers.get("x-fivenines-version"),
        )
        known = self._known.get(said)
        if known is None:
            if len(self._known) >= KNOWN_MAX:
                self._known.clear()
            known = self._known[said] = self._path(*said)
        return known

    def _path(
        self,
        address: str | None,
        router: str | None,
        node: str | None,
        partition: str | None,
        software_version: str | None,
    ) -> Path:
        router = router or (self._router(address) if address else None)
        node = node or None
        return Path(
            router,
            self._zone_of.get(router) if router else None,
            node,
            self._node_zone(node) if node else None,
            partition,
            version_text(software_version or "") or None,
        )

    def _router(self, address: str) -> str | None:
        return self._router_at.get(address) or self._router_at.get(_ip(address))

    def path_of_check(self, check: str, address: str | None, headers: dict[str, str], at: float) -> Path:
        """The way of a check's attempt at UTC ``at``. An address that no hop names is its own router, if the check has others, too.

        The only one tells nothing that the check's name does not, and would stand in a page in its place.
        """
        path = self.path(address, headers, None)
        if check in self._versions:
            header, versions = self._versions[check]
            version = versions.admit(header_text(headers.get(header, "")), at)
            path = msgspec.structs.replace(path, software_version=version and GATE_ONLY + version)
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
        """Nodes are named after a zone that is configured; any other name says nothing."""
        return next((zone for prefix, zone in self._prefixes if node.startswith(prefix)), None)


def _ip(address: str) -> str:
    """Without the port, as in the configuration."""
    return address.rpartition(":")[0].strip("[]")
