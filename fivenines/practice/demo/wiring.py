"""Point the monitoring components at the bundled store, and list the components of the whole stack (shell)."""

from pathlib import Path
from typing import Any

from canary.config import CanaryConfig, EndpointConfig, PathHop
from canary.schedule.plan import quick_cells
from cfa.config import Objectives
from cluster.config import ClusterConfig, Credential
from cluster.config.topology import Topology
from collector.config.customers import CustomersConfig
from collector.config.scrape import ScrapeTarget
from fivenines.config import Config
from fivenines.config.regions import CSM_PORT, console_urls, is_witness
from fivenines.config.sample_traffic import TrafficConfig
from fivenines.embedded.component_specs import ComponentSpec, monitoring_components
from fivenines.embedded.wiring import fill_defaults, resolve_monitoring, secrets_dir
from fivenines.practice.demo import global_canaries
from fivenines.practice.demo.sample_settings import with_sample
from fivenines.practice.demo.shop.config import can_run_shop, has_shop, with_shop
from fivenines_core.model.listening import ListenAddress, listener_url

ACCESS_KEY_ID = "fivenines"
"""The access key of the bundled store; its secret is in ``<state_dir>/secrets/store_key``."""
FRESH_CADENCE_SECONDS = 6.0
"""The interval between probes that open a new connection; it is longer than usual to save CPU.

One machine pays for both ends of every TLS handshake, and needs headroom for the extra probes during an outage. With
three frequent operations, each host still opens a connection to each endpoint every two seconds.
"""
FIRST_CANARY_ADMIN_PORT = 8091
STRICT_TABLE = "orders"
STRICT_OBJECTIVE = 0.99999


def store_config(config: Config, state_dir: Path) -> ClusterConfig:
    """Return the ``cluster`` section with the paths for data, certificates and secrets filled in."""
    secrets = secrets_dir(state_dir)
    filled: dict[str, Any] = {
        "data_dir": state_dir / "cluster",
        "certificates_dir": state_dir / "certificates",
        "admin_token_file": secrets / "admin_token",
        "transport_token_file": secrets / "transport_token",
        "credentials": (Credential(access_key_id=ACCESS_KEY_ID, secret_access_key_file=secrets / "store_key"),),
    }
    return fill_defaults(config.cluster, filled).model_copy(update={"tables": global_canaries.tables(config.cluster)})


def resolve(config: Config, topology: Topology, state_dir: Path, *, shop: bool = True) -> Config:
    """Resolve the configuration of the stack with the bundled store from its topology, keeping the user's settings."""
    shop = shop and can_run_shop(config)
    cluster = store_config(config, state_dir)
    canary = _canary_config(config, topology, state_dir)
    collector = fill_defaults(config.collector, {"scrape": _scrape_targets(topology)})
    collector = collector.model_copy(update={"customers": _customers_config(config, topology)})
    # The alarm engine is ready once ``matrix_cells`` cells have answered. A cell is one combination of zone, endpoint,
    # operation and connection type; ``quick_cells`` counts those of one zone that are probed often. If the user has
    # configured endpoints, require none: they may be down, and the engine must start anyway to report that.
    required_cells = 0 if config.canary.endpoints else len(canary.zones) * quick_cells(canary)
    cfa_values = {
        "region": cluster.region,
        # The store's global tables are probed through a regional endpoint, under endpoint names of their own. This
        # mapping makes a failure of that endpoint open one incident, instead of one for each name.
        "endpoint_via": {} if config.canary.endpoints else global_canaries.underlying_endpoints(cluster),
        "matrix_cells": required_cells,
        "sla": "dynamodb",
    }
    configured = config.cfa.objectives
    table_objectives = _sample_objectives(config) | global_canaries.objectives(cluster) | configured.tables
    objectives = configured.model_copy(update={"tables": table_objectives})
    cfa = fill_defaults(config.cfa, cfa_values).model_copy(update={"objectives": objectives})
    regions = {"region": cluster.region, "regions": console_urls(config)} if cluster.regions else {}
    console = fill_defaults(config.console, {"show_drills": True, **regions})
    sections = {"cluster": cluster, "canary": canary, "collector": collector, "cfa": cfa, "console": console}
    config = config.model_copy(update=sections)
    resolved = resolve_monitoring(with_shop(config) if shop else config, state_dir)
    return with_sample(resolved.model_copy(update={"traffic": _traffic_config(resolved, topology)}))


def _sample_objectives(config: Config) -> dict[str, float]:
    """Give one sample table an objective of 99.999 %, beside the others' 99.99 %, unless the user has set a default."""
    has_table = any(table.name == STRICT_TABLE for table in config.cluster.tables)
    has_own_default = config.cfa.objectives.default != Objectives().default
    return {STRICT_TABLE: STRICT_OBJECTIVE} if has_table and not has_own_default else {}


def _traffic_config(config: Config, topology: Topology) -> TrafficConfig:
    secrets, collector = secrets_dir(config.state_dir), config.collector
    return fill_defaults(
        config.traffic,
        {
            "routers": tuple(f"http://{router.http[config.cluster.endpoints[0]]}" for router in topology.routers),
            "secret_access_key_file": secrets / "store_key",
            "admin_token_file": secrets / "admin_token",
            # CSM is the AWS SDKs' client-side monitoring: events about each request, sent to the collector over UDP.
            "csm_host": collector.customers.csm_host,
            "csm_port": collector.customers.csm_port,
            "collector": listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file)),
            "collector_token_file": collector.token_file,
        },
    )


def _canary_config(config: Config, topology: Topology, state_dir: Path) -> CanaryConfig:
    """Return the ``canary`` section, using the bundled name server only for the bundled store's domain."""
    canary = fill_defaults(config.canary, _canary_values(config, topology, state_dir))
    domain_resolvers = {config.cluster.domain: str(topology.dns), **canary.domain_resolvers}
    # Probe only from the demo's own zones: canaries that join from other machines cannot reach the bundled store.
    endpoints = config.canary.endpoints or tuple(
        endpoint.model_copy(update={"locations": canary.zones}) for endpoint in canary.endpoints
    )
    return canary.model_copy(update={"domain_resolvers": domain_resolvers, "endpoints": endpoints})


def _canary_values(config: Config, topology: Topology, state_dir: Path) -> dict[str, Any]:
    """Return the ``canary`` settings for probing the bundled store: its endpoints, routers, CA and key."""
    cluster, secrets = config.cluster, secrets_dir(state_dir)
    # If all routers share 127.0.0.1, each has its own port. Port 0 makes the canaries look it up in DNS (SRV).
    port = 0 if topology.single else cluster.https_port
    hops = tuple(
        PathHop(address=str(router.https), router=router.name, zone=router.zone) for router in topology.routers
    )
    regional = [EndpointConfig(name=name, host=host, port=port) for name, host in topology.endpoint_hosts.items()]
    canary_table = next((table for table in cluster.tables if table.name == config.canary.table), None)
    uses_defaults = not config.canary.endpoints and config.canary.cadence_seconds == CanaryConfig().cadence_seconds
    return {
        "fresh_cadence_seconds": FRESH_CADENCE_SECONDS if uses_defaults else None,
        "region": cluster.region,
        "zones": cluster.zones,
        "endpoints": (*regional, *global_canaries.endpoints(cluster, regional[0])),
        "ca_file": state_dir / "certificates" / "ca.pem",
        "partitions": canary_table.partitions if canary_table else cluster.default_partitions,
        "path_hops": hops,
        "secret_access_key_file": secrets / "store_key",
        "admin_ports": {zone: FIRST_CANARY_ADMIN_PORT + index for index, zone in enumerate(cluster.zones)},
    }


def _customers_config(config: Config, topology: Topology) -> CustomersConfig:
    """Listen for SDK events on the SDKs' default port, and map the store's addresses to endpoint names."""
    endpoints = {str(address): name for router in topology.routers for name, address in router.http.items()}
    endpoints |= {host: name for name, host in topology.endpoint_hosts.items()}
    return fill_defaults(config.collector.customers, {"csm_port": CSM_PORT, "endpoints": endpoints})


def _scrape_targets(topology: Topology) -> tuple[ScrapeTarget, ...]:
    routers = (
        ScrapeTarget(name=router.name, zone=router.zone, role="router", url=router.metrics_url)
        for router in topology.routers
    )
    nodes = (ScrapeTarget(name=node.name, zone=node.zone, role="node", url=node.metrics_url) for node in topology.nodes)
    return (*routers, *nodes)


def stack_components(config: Config, topology: Topology) -> tuple[ComponentSpec, ...]:
    """Return every component of the stack: the store, the monitoring components and the sample traffic.

    A witness region only votes in replication, so it runs nothing but the store's zones.
    """
    zones = tuple(_zone_component(topology, index) for index in range(len(topology.zones)))
    if is_witness(config):
        return zones
    # Components start in two waves, 0 and 1. The canaries are in wave 1, and query the store's name server.
    dns = ComponentSpec(
        name="dns",
        kind="dns",
        zone=None,
        ready_url=f"http://{topology.dns_admin}/ready",
        wave=0,
        listens=(topology.dns, topology.dns_admin),
    )
    traffic_address = ListenAddress(config.traffic.admin_host, config.traffic.admin_port)
    traffic = ComponentSpec(
        name="traffic",
        kind="traffic",
        zone=None,
        ready_url=f"{listener_url(*traffic_address)}/ready",
        wave=0 if has_shop(config) else 1,  # the shop must listen before the canaries probe it
        listens=(traffic_address,),
    )
    return (dns, *zones, *monitoring_components(config), traffic)


def _zone_component(topology: Topology, index: int) -> ComponentSpec:
    zone = topology.zones[index]
    listens = [zone.transport, zone.admin, *(node.metrics for node in zone.nodes)]
    for router in zone.routers:
        listens += [router.https, *router.http.values()]
    return ComponentSpec(
        name=f"zone-{zone.name}",
        kind="zone",
        zone=zone.name,
        ready_url=f"http://{zone.admin}/ready",
        wave=0,
        listens=tuple(listens),
    )
