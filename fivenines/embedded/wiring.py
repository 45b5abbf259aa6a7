"""How the parts on one machine are joined: one resolved configuration from the user's (pure)."""

from collections.abc import Collection
from pathlib import Path
from typing import Any, TypeVar

from pydantic import BaseModel

from canary.config import CanaryConfig, EndpointConfig, PathHop
from canary.schedule.plan import cells, quick_cells
from cfa.config import Destination
from cluster.config import ClusterConfig, Credential
from cluster.config.topology import Topology
from collector.config.customers import CustomersConfig
from collector.config.scrape import ScrapeTarget
from fivenines.config import Config, TrafficConfig
from fivenines.config.regions import CSM_PORT, consoles
from fivenines.embedded import global_canaries

Section = TypeVar("Section", bound=BaseModel)

ACCESS_KEY_ID = "fivenines"
"""The access key of the embedded store; its secret is in ``<state_dir>/secrets/store_key``."""
FRESH_CADENCE_SECONDS = 6.0
"""One machine pays for both ends of every TLS handshake, and must have room for the extra probes of an outage.

With three quick operations, each host still opens a connection to each endpoint every two seconds.
"""


def secrets_dir(state_dir: Path) -> Path:
    """Where the embedded stack keeps its generated secrets (0700)."""
    return state_dir / "secrets"


def store_config(config: Config, state_dir: Path) -> ClusterConfig:
    """The store's section, with places for data, certificates and secrets filled in."""
    secrets = secrets_dir(state_dir)
    filled: dict[str, Any] = {
        "data_dir": state_dir / "cluster",
        "certificates_dir": state_dir / "certificates",
        "admin_token_file": secrets / "admin_token",
        "transport_token_file": secrets / "transport_token",
        "credentials": (Credential(access_key_id=ACCESS_KEY_ID, secret_access_key_file=secrets / "store_key"),),
    }
    return _fill(config.cluster, filled).model_copy(update={"tables": global_canaries.tables(config.cluster)})


def joined(config: Config, state_dir: Path) -> Config:
    """Collector, canaries, alarm engine and console know each other; what the user has set stays."""
    secrets = secrets_dir(state_dir)
    collector = _fill(
        config.collector, {"data_dir": state_dir / "collector", "token_file": secrets / "collector_token"}
    )
    at = f"http://{collector.host}:{collector.port}"
    canary = _fill(
        config.canary,
        {
            "collectors": (at,),
            "collector_token_file": collector.token_file,
            "spool": _fill(config.canary.spool, {"dir": state_dir / "canary"}),
            "admin_token_file": secrets / "admin_token",
        },
    )
    seldom = _seldom(canary)
    cfa = _fill(
        config.cfa,
        {
            "matrix_cells": _awaited(canary, seldom) if config.services else 0,
            "collector": at,
            "collector_token_file": collector.token_file,
            "operator_token_file": secrets / "operator_token",
            "data_dir": state_dir / "cfa",
            "seldom_asked_seconds": seldom,
            "console_url": f"http://{config.console.host}:{config.console.port}",
            "destinations": (Destination(kind="log"),),
        },
    )
    console = _fill(config.console, {"cfa": f"http://{cfa.host}:{cfa.port}", "cfa_token_file": cfa.read_token_file})
    rooms = {"collector": collector, "canary": canary, "cfa": cfa, "console": console}
    return config.model_copy(update={"state_dir": state_dir, **rooms})


def _awaited(canary: CanaryConfig, seldom: Collection[str]) -> int:
    """How many cells must have answered before the alarm engine calls itself ready: all but those that are asked seldom."""
    return len(canary.zones) * sum(cell.operation.value not in seldom for cell in cells(canary))


def _seldom(canary: CanaryConfig) -> dict[str, float]:
    """Operations with a cadence of their own; of checks, that of the slowest."""
    slowest = max((check.cadence_seconds or 0.0 for check in canary.checks), default=0.0)
    seldom: dict[str, float] = dict(canary.operation_cadence_seconds.items())
    return seldom | ({"check": slowest} if slowest > canary.cadence_seconds else {})


def resolve(config: Config, topology: Topology, state_dir: Path) -> Config:
    """The stack with its store: everything filled in that follows from the topology; what the user has set stays."""
    cluster = store_config(config, state_dir)
    canary = _canary(config, topology, state_dir)
    collector = _fill(config.collector, {"scrape": _scrape(topology)})
    collector = collector.model_copy(update={"customers": _customers(config, topology)})
    # The stack is up when its own store answers; an endpoint of the user's may be down, and that is to be told.
    cells = 0 if config.canary.endpoints else len(canary.zones) * quick_cells(canary)
    region = {
        "region": cluster.region,
        "zones": cluster.zones,
        "endpoints": cluster.endpoints,
        "endpoint_via": {} if config.canary.endpoints else global_canaries.via(cluster),
        "matrix_cells": cells,
        "sla": "dynamodb",
    }
    given = config.cfa.objectives
    objectives = given.model_copy(update={"tables": global_canaries.objectives(cluster) | given.tables})
    cfa = _fill(config.cfa, region).model_copy(update={"objectives": objectives})
    console = _fill(config.console, {"region": cluster.region, "regions": consoles(config)} if cluster.regions else {})
    rooms = {"cluster": cluster, "canary": canary, "collector": collector, "cfa": cfa, "console": console}
    watching = joined(config.model_copy(update=rooms), state_dir)
    return watching.model_copy(update={"traffic": _traffic(watching, topology)})


def _traffic(config: Config, topology: Topology) -> TrafficConfig:
    secrets, collector = secrets_dir(config.state_dir), config.collector
    return _fill(
        config.traffic,
        {
            "routers": tuple(f"http://{router.http[config.cluster.endpoints[0]]}" for router in topology.routers),
            "secret_access_key_file": secrets / "store_key",
            "admin_token_file": secrets / "admin_token",
            "csm_host": collector.customers.csm_host,
            "csm_port": collector.customers.csm_port,
            "collector": f"http://{collector.host}:{collector.port}",
            "collector_token_file": collector.token_file,
        },
    )


def _canary(config: Config, topology: Topology, state_dir: Path) -> CanaryConfig:
    """The bundled name server knows the bundled names and no others, so it is asked for these alone."""
    canary = _fill(config.canary, _canary_values(config, topology, state_dir))
    domain_resolvers = {config.cluster.domain: str(topology.dns), **canary.domain_resolvers}
    return canary.model_copy(update={"domain_resolvers": domain_resolvers})


def _canary_values(config: Config, topology: Topology, state_dir: Path) -> dict[str, Any]:
    cluster, secrets = config.cluster, secrets_dir(state_dir)
    port = 0 if topology.single else cluster.https_port
    hops = tuple(
        PathHop(address=str(router.https), router=router.name, zone=router.zone) for router in topology.routers
    )
    regional = [EndpointConfig(name=name, host=host, port=port) for name, host in topology.endpoint_hosts.items()]
    canary_table = next((table for table in cluster.tables if table.name == config.canary.table), None)
    as_usual = not config.canary.endpoints and config.canary.cadence_seconds == CanaryConfig().cadence_seconds
    return {
        "fresh_cadence_seconds": FRESH_CADENCE_SECONDS if as_usual else None,
        "region": cluster.region,
        "zones": cluster.zones,
        "endpoints": (*regional, *global_canaries.endpoints(cluster, regional[0])),
        "ca_file": state_dir / "certificates" / "ca.pem",
        "partitions": canary_table.partitions if canary_table else cluster.default_partitions,
        "path_hops": hops,
        "secret_access_key_file": secrets / "store_key",
        "admin_ports": {zone: 8091 + index for index, zone in enumerate(cluster.zones)},
    }


def _customers(config: Config, topology: Topology) -> CustomersConfig:
    """SDK events are heard where SDKs send them; the addresses of the store have their endpoints' names."""
    endpoints = {str(address): name for router in topology.routers for name, address in router.http.items()}
    endpoints |= {host: name for name, host in topology.endpoint_hosts.items()}
    return _fill(config.collector.customers, {"csm_port": CSM_PORT, "endpoints": endpoints})


def _scrape(topology: Topology) -> tuple[ScrapeTarget, ...]:
    routers = (ScrapeTarget(name=r.name, zone=r.zone, role="router", url=r.metrics_url) for r in topology.routers)
    nodes = (ScrapeTarget(name=n.name, zone=n.zone, role="node", url=n.metrics_url) for n in topology.nodes)
    return (*routers, *nodes)


def _fill(section: Section, values: dict[str, Any]) -> Section:
    """``section`` with ``values`` where it still says the default; checked again as a whole."""
    fields = type(section).model_fields
    default = {name: field.get_default(call_default_factory=True) for name, field in fields.items()}
    current = {name: getattr(section, name) for name in fields}
    unset = {name: value for name, value in values.items() if current[name] == default[name]}
    return type(section).model_validate({**current, **unset})
