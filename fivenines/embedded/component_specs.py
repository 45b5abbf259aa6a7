"""List the components to run on this machine, with their names, readiness URLs and listening addresses (pure).

The "stack" is the bundled demo store, the components that monitor it, and a generator of sample traffic.
"""

from dataclasses import dataclass

from cluster.config.topology import Address, Topology
from fivenines.config import Config
from fivenines.config.regions import is_witness
from fivenines_core.model.listening import ListenAddress, listener_url


@dataclass(frozen=True, slots=True)
class ComponentSpec:
    """One component to run.

    ``kind`` and ``zone`` select the program; the kind ``cfa`` is the alarm engine, and the kind ``zone`` is one
    availability zone of the store. ``ready_url`` returns 200 once the component is ready. Components with a lower
    ``wave`` start first. ``listens`` holds the addresses that the component binds.
    """

    name: str
    kind: str
    zone: str | None
    ready_url: str
    wave: int
    listens: tuple[Address | ListenAddress, ...] = ()

    @property
    def section(self) -> str:
        """The configuration section that this component uses."""
        return "cluster" if self.kind in ("zone", "dns") else self.kind


def stack_components(config: Config, topology: Topology) -> tuple[ComponentSpec, ...]:
    """Return every component of the stack: the store, the monitoring components and the sample traffic.

    A witness region only votes in replication, so it runs nothing but the store's zones.
    """
    zones = tuple(_zone_component(topology, index) for index in range(len(topology.zones)))
    if is_witness(config):
        return zones
    dns = ComponentSpec("dns", "dns", None, f"http://{topology.dns_admin}/ready", 0, (topology.dns, topology.dns_admin))
    traffic = ListenAddress(config.traffic.admin_host, config.traffic.admin_port)
    return (
        dns,
        *zones,
        *monitoring_components(config),
        ComponentSpec("traffic", "traffic", None, f"{listener_url(*traffic)}/ready", 1, (traffic,)),
    )


def monitoring_components(config: Config) -> tuple[ComponentSpec, ...]:
    """Return the components needed for monitoring: collector, alarm engine and console, then the canaries."""
    collector = ListenAddress(config.collector.host, config.collector.port)
    cfa = ListenAddress(config.cfa.host, config.cfa.port)
    console = ListenAddress(config.console.host, config.console.port)
    canaries = (
        (zone, ListenAddress(config.canary.admin_host, config.canary.admin_port(zone))) for zone in config.canary.zones
    )
    return (
        ComponentSpec("collector", "collector", None, f"{listener_url(*collector)}/ready", 0, (collector,)),
        ComponentSpec("cfa", "cfa", None, f"{listener_url(*cfa)}/ready", 0, (cfa,)),
        ComponentSpec("console", "console", None, f"{listener_url(*console)}/api/health", 0, (console,)),
        *(
            ComponentSpec(f"canary-{zone}", "canary", zone, f"{listener_url(*address)}/ready", 1, (address,))
            for zone, address in canaries
        ),
    )


def gateway_component(address: ListenAddress) -> ComponentSpec:
    """Return the gateway, which always runs as a task."""
    return ComponentSpec("gateway", "gateway", None, "", 0, (address,))


def _zone_component(topology: Topology, index: int) -> ComponentSpec:
    zone = topology.zones[index]
    listens = [zone.transport, zone.admin, *(node.metrics for node in zone.nodes)]
    for router in zone.routers:
        listens += [router.https, *router.http.values()]
    return ComponentSpec(f"zone-{zone.name}", "zone", zone.name, f"http://{zone.admin}/ready", 0, tuple(listens))
