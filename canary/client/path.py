"""Work out which servers handled a probe request, so that the alarm engine can locate a failure (pure).

A request to the database goes to a router, which forwards it to the storage node that holds the key's partition. These
servers and their zones are the request's *path*. The setting ``path_hops`` says which router is behind which address.
Response headers name the router, the storage node and the partition.
"""

import msgspec

from canary.client.faults import Party
from canary.config import CanaryConfig
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.versions import HEADER_VERSION_PREFIX, VersionLimiter, header_text, version_text

MAX_CACHED_PATHS = 10_000
"""The size limit of the path cache. There are normally few paths, each used many times."""

ADDRESSES_MAX = 16
"""The maximum number of IP addresses per check and day whose results are counted separately.

A host name may keep resolving to new addresses, and each address adds a set of counters to store.
"""


class RequestPath(msgspec.Struct, frozen=True, gc=False):
    """The servers, partition and software version that handled one request; None where unknown.

    ``node`` is the storage node.
    """

    address: str | None = None
    address_zone: str | None = None
    node: str | None = None
    node_zone: str | None = None
    partition: str | None = None
    software_version: str | None = None


class PathMap:
    """Maps addresses and response headers to paths, using the configured routers and zones."""

    def __init__(self, config: CanaryConfig) -> None:
        self._router_by_address = {hop.address: hop.router for hop in config.path_hops}
        self._zone_by_router = {hop.router: hop.zone for hop in config.path_hops}
        self._cache: dict[tuple[str | None, ...], RequestPath] = {}
        self._day = 0.0
        self._configured_addresses = {check.name: getattr(check, "addresses", ()) for check in config.checks}
        self._addresses_today: dict[str, set[str]] = {}
        """For each check, its configured addresses and those seen today."""
        self._version_sources = {
            check.name: (header, VersionLimiter())
            for check in config.checks
            if (header := getattr(check, "version_header", None))
        }
        # Longest first: eu-west-node-1 is in zone eu-west, even if there is also a zone eu.
        self._zone_prefixes = tuple((f"{zone}-", zone) for zone in sorted(config.zones, key=len, reverse=True))

    def party_at(self, peer: str) -> Party | None:
        """Return the router at ``IP:port``, if it is configured."""
        router = self._router(peer)
        return Party(router, self._zone_by_router[router], "router") if router else None

    def path(self, peer: str | None, headers: dict[str, str], partition: str | None) -> RequestPath:
        """Return the path of a request that was sent to ``peer`` (``IP:port``).

        The router is the one that the response headers name, or else the one configured for that address.
        """
        key = (
            peer,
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
        peer: str | None,
        router: str | None,
        node: str | None,
        partition: str | None,
        software_version: str | None,
    ) -> RequestPath:
        router = router or (self._router(peer) if peer else None)
        node = node or None
        return RequestPath(
            router,
            self._zone_by_router.get(router) if router else None,
            node,
            self._node_zone(node) if node else None,
            partition,
            version_text(software_version or "") or None,
        )

    def _router(self, peer: str) -> str | None:
        return self._router_by_address.get(peer) or self._router_by_address.get(_ip(peer))

    def continue_from(self, previous: PathMap) -> None:
        """Keep the addresses that checks have seen, so that a reload does not put their results under another name."""
        self._day = previous._day
        for check, seen in previous._addresses_today.items():
            if self._configured_addresses.get(check) == previous._configured_addresses.get(check):
                self._addresses_today[check] = seen

    def path_of_check(self, check: str, peer: str | None, headers: dict[str, str], at: float) -> RequestPath:
        """Return the path of a check's probe (as opposed to a DynamoDB table's), made at UTC time ``at``.

        Such a service usually has no configured routers. If it has several IP addresses, the one that was used is the
        path's ``address``, so that an alert can name the one server that fails. If it has only one address, none is
        reported, because the alert would then show that address instead of the more useful name of the check.
        """
        path = self.path(peer, headers, None)
        if check in self._version_sources:
            header, versions = self._version_sources[check]
            # The number of versions is limited too, because each adds a set of counters.
            version = versions.admit(header_text(headers.get(header, "")), at)
            path = msgspec.structs.replace(path, software_version=version and HEADER_VERSION_PREFIX + version)
        if path.address or not peer:
            return path
        if at // DAY_SECONDS != self._day:
            self._day = at // DAY_SECONDS
            self._addresses_today.clear()
        known = self._addresses_today.get(check)
        if known is None:
            known = self._addresses_today[check] = set(self._configured_addresses.get(check, ()))
        server = peer if peer in known else _ip(peer)  # the port counts only where it is configured
        if len(known) < ADDRESSES_MAX:
            known.add(server)
        # An address beyond ``ADDRESSES_MAX`` was not added, and is not named.
        is_one_of_several = server in known and len(known) > 1
        return msgspec.structs.replace(path, address=server) if is_one_of_several else path

    def _node_zone(self, node: str) -> str | None:
        """Return the configured zone that the node's name starts with, if any."""
        return next((zone for prefix, zone in self._zone_prefixes if node.startswith(prefix)), None)


def _ip(address: str) -> str:
    """Return the address without its port, as the configuration writes it."""
    return address.rpartition(":")[0].strip("[]")
