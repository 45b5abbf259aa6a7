"""The global tables that canaries of the bundled store probe beside their regional one, and their objective (pure)."""

from canary.config import EndpointConfig
from cluster.config import ClusterConfig, TableConfig
from fivenines.config.services import GLOBAL_OBJECTIVE

SERVICES = {"eventual": "global", "strong": "global-strong"}
"""By consistency mode. Each is a row of its own beside ``store``."""


def table_of(service: str) -> str:
    """The canaries' own table: they never write to a customer's."""
    return f"canary-{service}"


def _services(cluster: ClusterConfig) -> dict[str, str]:
    modes = {"eventual", *(table.global_mode for table in cluster.tables)} if len(cluster.regions) > 1 else set()
    return {mode: service for mode, service in SERVICES.items() if mode in modes}


def tables(cluster: ClusterConfig) -> tuple[TableConfig, ...]:
    """The configured tables, and the canaries' global ones."""
    known = {table.name for table in cluster.tables}
    added = [{"name": table_of(service), "global": mode} for mode, service in _services(cluster).items()]
    return (*cluster.tables, *(TableConfig.model_validate(one) for one in added if one["name"] not in known))


def endpoints(cluster: ClusterConfig, regional: EndpointConfig) -> tuple[EndpointConfig, ...]:
    """There is no global endpoint: canaries reach the global tables through one of their own region."""
    shared = {
        "replicas": tuple(name for name in cluster.regions if name != cluster.witness),
        "signing_region": cluster.region,
        "operations": ("write", "strong_read", "eventual_read"),
    }
    return tuple(
        regional.model_copy(update={"name": service, "service": service, "table": table_of(service), **shared})
        for service in _services(cluster).values()
    )


def via(cluster: ClusterConfig) -> dict[str, str]:
    """The regional endpoint behind each of :func:`endpoints`: when it fails, that is one incident."""
    return dict.fromkeys(_services(cluster).values(), cluster.endpoints[0])


def objectives(cluster: ClusterConfig) -> dict[str, float]:
    """Of every global table, as servers and customers count it, and as canaries do."""
    probed = [name for service in _services(cluster).values() for name in (service, f"{service}/{table_of(service)}")]
    return dict.fromkeys([*probed, *(table.name for table in tables(cluster) if table.global_mode)], GLOBAL_OBJECTIVE)
