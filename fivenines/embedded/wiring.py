"""Fill in the addresses, directories and secret files that connect the components on one machine (pure).

For example, the canaries get the collector's URL and token, and the console gets the URL of the alarm engine (section
``cfa``). The result is the "resolved" configuration. Only settings that still have their default value are filled in.

:func:`resolve_monitoring` connects the monitoring components. :func:`resolve` also points them at the bundled demo
database, the "store".
"""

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
from fivenines.config.regions import CSM_PORT, console_urls
from fivenines.embedded import global_canaries
from fivenines_core.model.listening import listener_url

Section = TypeVar("Section", bound=BaseModel)

ACCESS_KEY_ID = "fivenines"
"""The access key of the bundled store; its secret is in ``<state_dir>/secrets/store_key``."""
FRESH_CADENCE_SECONDS = 6.0
"""The interval between probes that open a new connection; it is longer than usual to save CPU.

One machine pays for both ends of every TLS handshake, and needs headroom for the extra probes during an outage. With
three frequent operations, each host still opens a connection to each endpoint every two seconds.
"""


def secrets_dir(state_dir: Path) -> Path:
    """Return the directory (mode 0700) of the stack's generated secrets."""
    return state_dir / "secrets"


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
    return _fill_defaults(config.cluster, filled).model_copy(update={"tables": global_canaries.tables(config.cluster)})


def with_read_token(config: Config, state_dir: Path | None = None) -> Config:
    """Close reading at the alarm engine with the generated token, if the console is private and no token is set."""
    if not config.console.private or config.cfa.read_token_file:
        return config
    token_file = secrets_dir(state_dir or config.state_dir) / "read_token"
    return config.model_copy(update={"cfa": config.cfa.model_copy(update={"read_token_file": token_file})})


def resolve_monitoring(config: Config, state_dir: Path) -> Config:
    """Connect the collector, canaries, alarm engine and console to each other, keeping the user's own settings."""
    secrets = secrets_dir(state_dir)
    collector = _fill_defaults(
        config.collector, {"data_dir": state_dir / "collector", "token_file": secrets / "collector_token"}
    )
    collector_url = listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file))
    canary = _fill_defaults(
        config.canary,
        {
            "collectors": (collector_url,),
            "collector_token_file": collector.token_file,
            "spool": _fill_defaults(config.canary.spool, {"dir": state_dir / "canary"}),
            "admin_token_file": secrets / "admin_token",
        },
    )
    rare_operations = _rare_operations(canary)
    cfa = _fill_defaults(
        with_read_token(config, state_dir).cfa,
        {
            "matrix_cells": _required_cells(canary, rare_operations) if config.services else 0,
            "collector": collector_url,
            "collector_token_file": collector.token_file,
            "operator_token_file": secrets / "operator_token",
            "data_dir": state_dir / "cfa",
            "seldom_asked_seconds": rare_operations,
            "console_url": listener_url(config.console.host, config.console.port),
            "destinations": (Destination(kind="log"),),
        },
    )
    console = _fill_defaults(
        config.console, {"cfa": listener_url(cfa.host, cfa.port), "cfa_token_file": cfa.read_token_file}
    )
    if console.login:
        login = _fill_defaults(console.login, {"token_file": cfa.operator_token_file})
        console = console.model_copy(update={"login": login})
    sections = {"collector": collector, "canary": canary, "cfa": cfa, "console": console}
    return config.model_copy(update={"state_dir": state_dir, **sections}).with_inventory()


def _required_cells(canary: CanaryConfig, rare_operations: Collection[str]) -> int:
    """Count the cells that must have a result before the alarm engine reports that it is ready.

    A cell is one combination of zone, endpoint, operation and connection type that the canaries probe. Cells of rarely
    probed operations are not counted, so that startup does not wait for them. Nor does it wait for joined locations.
    """
    shares = (canary.share_of(zone) for zone in canary.zones)
    return sum(cell.operation.value not in rare_operations for share in shares for cell in cells(share))


def _rare_operations(canary: CanaryConfig) -> dict[str, float]:
    """Return the operations that have a probe interval of their own, with that interval in seconds.

    All checks count as one operation, ``check``. It is listed with the longest interval of any check, if that is longer
    than the default.
    """
    slowest = max((check.cadence_seconds or 0.0 for check in canary.checks), default=0.0)
    cadences: dict[str, float] = dict(canary.operation_cadence_seconds.items())
    return cadences | ({"check": slowest} if slowest > canary.cadence_seconds else {})


def resolve(config: Config, topology: Topology, state_dir: Path) -> Config:
    """Resolve the configuration of the stack with the bundled store from its topology, keeping the user's settings."""
    cluster = store_config(config, state_dir)
    canary = _canary_config(config, topology, state_dir)
    collector = _fill_defaults(config.collector, {"scrape": _scrape_targets(topology)})
    collector = collector.model_copy(update={"customers": _customers_config(config, topology)})
    # Wait for first results only from the bundled store. A user's endpoint may be down, and the alarm engine must start
    # anyway to report that.
    required_cells = 0 if config.canary.endpoints else len(canary.zones) * quick_cells(canary)
    cfa_values = {
        "region": cluster.region,
        "zones": cluster.zones,
        "endpoints": cluster.endpoints,
        "endpoint_via": {} if config.canary.endpoints else global_canaries.underlying_endpoints(cluster),
        "matrix_cells": required_cells,
        "sla": "dynamodb",
    }
    configured = config.cfa.objectives
    objectives = configured.model_copy(update={"tables": global_canaries.objectives(cluster) | configured.tables})
    cfa = _fill_defaults(config.cfa, cfa_values).model_copy(update={"objectives": objectives})
    regions = {"region": cluster.region, "regions": console_urls(config)} if cluster.regions else {}
    console = _fill_defaults(config.console, {"show_drills": True, **regions})
    sections = {"cluster": cluster, "canary": canary, "collector": collector, "cfa": cfa, "console": console}
    resolved = resolve_monitoring(config.model_copy(update=sections), state_dir)
    return resolved.model_copy(update={"traffic": _traffic_config(resolved, topology)})


def _traffic_config(config: Config, topology: Topology) -> TrafficConfig:
    secrets, collector = secrets_dir(config.state_dir), config.collector
    return _fill_defaults(
        config.traffic,
        {
            "routers": tuple(f"http://{router.http[config.cluster.endpoints[0]]}" for router in topology.routers),
            "secret_access_key_file": secrets / "store_key",
            "admin_token_file": secrets / "admin_token",
            "csm_host": collector.customers.csm_host,
            "csm_port": collector.customers.csm_port,
            "collector": listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file)),
            "collector_token_file": collector.token_file,
        },
    )


def _canary_config(config: Config, topology: Topology, state_dir: Path) -> CanaryConfig:
    """Return the ``canary`` section, using the bundled name server only for the bundled store's domain."""
    canary = _fill_defaults(config.canary, _canary_values(config, topology, state_dir))
    domain_resolvers = {config.cluster.domain: str(topology.dns), **canary.domain_resolvers}
    endpoints = config.canary.endpoints or tuple(  # joined locations cannot reach the bundled store
        endpoint.model_copy(update={"locations": canary.zones}) for endpoint in canary.endpoints
    )
    return canary.model_copy(update={"domain_resolvers": domain_resolvers, "endpoints": endpoints})


def _canary_values(config: Config, topology: Topology, state_dir: Path) -> dict[str, Any]:
    """Return the ``canary`` settings for probing the bundled store: its endpoints, routers, CA and key."""
    cluster, secrets = config.cluster, secrets_dir(state_dir)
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
        "admin_ports": {zone: 8091 + index for index, zone in enumerate(cluster.zones)},
    }


def _customers_config(config: Config, topology: Topology) -> CustomersConfig:
    """Listen for SDK events on the SDKs' default port, and map the store's addresses to endpoint names."""
    endpoints = {str(address): name for router in topology.routers for name, address in router.http.items()}
    endpoints |= {host: name for name, host in topology.endpoint_hosts.items()}
    return _fill_defaults(config.collector.customers, {"csm_port": CSM_PORT, "endpoints": endpoints})


def _scrape_targets(topology: Topology) -> tuple[ScrapeTarget, ...]:
    routers = (ScrapeTarget(name=r.name, zone=r.zone, role="router", url=r.metrics_url) for r in topology.routers)
    nodes = (ScrapeTarget(name=n.name, zone=n.zone, role="node", url=n.metrics_url) for n in topology.nodes)
    return (*routers, *nodes)


def _fill_defaults(section: Section, values: dict[str, Any]) -> Section:
    """Return ``section``, validated again, with ``values`` applied to the fields that still have their default."""
    fields = type(section).model_fields
    default = {name: field.get_default(call_default_factory=True) for name, field in fields.items()}
    current = {name: getattr(section, name) for name in fields}
    unset = {name: value for name, value in values.items() if current[name] == default[name]}
    return type(section).model_validate({**current, **unset})
