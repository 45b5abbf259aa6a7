"""Names and addresses of everything in a region, computed from the configuration (pure).

Regions *r* are numbered from 0. Zones *i*, and the routers and storage nodes *j* of a zone, are numbered from 1.

On a host with many loopback addresses, a router is at 127.r.i.j, a storage node at 127.r.i.(10+j), and the zone's own
process at 127.r.i.100.

On a host with a single one, everything is at 127.0.0.1, and 4,000·r + 100·i + 10·j is added to each configured port
(*j* is 0 for the zone's process). Clients learn the routers' ports from SRV records.

In both cases the DNS server is at 127.0.0.1, and 4,000·r is added to its ports.
"""

import hashlib
from dataclasses import dataclass, replace

from cluster.config import ClusterConfig

REGION_PORTS = 4000
# The last byte of an address: storage nodes are numbered after this offset, and the zone's process has a fixed one.
_NODE_OFFSET = 10
_ZONE_MEMBER = 100


@dataclass(frozen=True, slots=True)
class Address:
    """An IP address and a port."""

    host: str
    port: int

    def __str__(self) -> str:
        """``IP:port``."""
        return f"{self.host}:{self.port}"


@dataclass(frozen=True, slots=True)
class Router:
    """A request router: where it listens for each endpoint (plain HTTP), and for all of them (HTTPS)."""

    name: str
    zone: str
    http: dict[str, Address]
    https: Address

    @property
    def metrics_url(self) -> str:
        """Its ``/metrics`` page."""
        return f"http://{next(iter(self.http.values()))}/metrics"


@dataclass(frozen=True, slots=True)
class Node:
    """A storage node."""

    name: str
    zone: str
    metrics: Address

    @property
    def metrics_url(self) -> str:
        """Its ``/metrics`` page."""
        return f"http://{self.metrics}/metrics"


@dataclass(frozen=True, slots=True)
class Zone:
    """The components and addresses of one zone process."""

    name: str
    routers: tuple[Router, ...]
    nodes: tuple[Node, ...]
    memds: str  # the name of the zone's in-memory metadata service
    transport: Address  # where other zones connect
    admin: Address

    @property
    def admission(self) -> str:
        """The name of its admission control server."""
        return f"{self.name}-admission-1"

    @property
    def components(self) -> tuple[str, ...]:
        """The names of all that runs here."""
        return (self.memds, self.admission, *self.nodes_and_routers)

    @property
    def nodes_and_routers(self) -> tuple[str, ...]:
        """The names of what can be stopped and started one by one."""
        return (*(node.name for node in self.nodes), *(router.name for router in self.routers))


@dataclass(frozen=True, slots=True)
class Topology:
    """The region: zones, endpoints' DNS names, and the DNS server."""

    zones: tuple[Zone, ...]
    endpoint_hosts: dict[str, str]
    dns: Address
    dns_admin: Address
    single: bool  # True if everything shares 127.0.0.1 and differs only by port

    @property
    def routers(self) -> tuple[Router, ...]:
        """All routers."""
        return tuple(router for zone in self.zones for router in zone.routers)

    @property
    def nodes(self) -> tuple[Node, ...]:
        """All storage nodes."""
        return tuple(node for zone in self.zones for node in zone.nodes)

    def zone_of(self, component: str) -> str:
        """Return the zone of the named component. Raises KeyError if there is no such component."""
        for zone in self.zones:
            if component in zone.components:
                return zone.name
        raise KeyError(component)


def endpoint_host(endpoint: str, *, region: str, account: str, domain: str) -> str:
    """Return the DNS name of an endpoint, after the pattern of DynamoDB's own names."""
    patterns = {
        "standard": f"dynamodb.{region}.{domain}",
        "fips": f"dynamodb-fips.{region}.{domain}",
        "dualstack": f"dynamodb.{region}.api.{domain}",
        "account": f"{account}.ddb.{region}.{domain}",
    }
    return patterns.get(endpoint, f"{endpoint}.{region}.{domain}")


def build(config: ClusterConfig, *, single: bool) -> Topology:
    """Build the topology of ``config``. ``single`` is True if 127.0.0.1 is the only loopback address."""
    region = config.region_names.index(config.region)
    shift = REGION_PORTS * region

    def address(zone: int, member: int, port: int) -> Address:
        if single:
            # ``member`` is the last byte that the address would otherwise have. Recover *j* from it.
            number = member % _NODE_OFFSET if member < _ZONE_MEMBER else 0
            return Address("127.0.0.1", port + shift + 100 * zone + 10 * number)
        return Address(f"127.{region}.{zone}.{member}", port)

    def router(zone_name: str, zone: int, number: int) -> Router:
        http = {name: address(zone, number, config.http_port + offset) for offset, name in enumerate(config.endpoints)}
        return Router(f"{zone_name}-router-{number}", zone_name, http, address(zone, number, config.https_port))

    zones = tuple(
        Zone(
            name,
            tuple(router(name, zone, number) for number in range(1, config.routers_per_zone + 1)),
            tuple(
                Node(f"{name}-node-{number}", name, address(zone, _NODE_OFFSET + number, config.metrics_port))
                for number in range(1, config.nodes_per_zone + 1)
            ),
            f"{name}-memds-1",
            address(zone, _ZONE_MEMBER, config.transport_port),
            address(zone, _ZONE_MEMBER, config.admin_port),
        )
        for zone, name in enumerate(config.zones, start=1)
    )
    hosts = {
        endpoint: endpoint_host(endpoint, region=config.region, account=config.account, domain=config.domain)
        for endpoint in config.endpoints
    }
    dns, dns_admin = Address("127.0.0.1", config.dns_port + shift), Address("127.0.0.1", config.dns_admin_port + shift)
    return Topology(zones, hosts, dns, dns_admin, single)


def gateways(config: ClusterConfig, *, single: bool) -> Topology:
    """Build the topology of the gateways, which carry the traffic between regions.

    Each zone of each region appears as a zone named ``REGION/ZONE``, without routers or storage nodes. Its gateway has
    the same name. :class:`Zone` has no field for a gateway, so ``memds`` holds the name, which makes it a component.
    """
    zones = []
    for region in config.region_names:
        regional = config.model_copy(update={"region": region, "transport_port": config.gateway_port})
        for zone in build(regional, single=single).zones:
            name = f"{region}/{zone.name}"
            zones.append(Zone(name, (), (), name, zone.transport, zone.admin))
    return replace(build(config, single=single), zones=tuple(zones))


_EMPTY_HASH = hashlib.blake2b(digest_size=8)
RING_END = 2**64 - 1
"""The last position of the hash ring. The last partition ends at it and includes it, as 2^64 exceeds 64 bits."""


def zone_of(component: str) -> str:
    """Return the zone in a component's name (``az1-node-2``)."""
    return component.rsplit("-", 2)[0]


def key_hash(partition_key: bytes) -> int:
    """Return a partition key's 64-bit position on the hash ring, which a new table's partitions divide evenly."""
    state = _EMPTY_HASH.copy()
    state.update(partition_key)
    return int.from_bytes(state.digest())
