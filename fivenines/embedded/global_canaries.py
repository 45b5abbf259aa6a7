"""Derive the tables, endpoints and objectives for probing the bundled store's global tables (pure).

A global table is replicated across regions. With several regions, canaries probe one per consistency mode, in addition
to their regional table.
"""

from canary.config import EndpointConfig
from cluster.config import ClusterConfig, TableConfig
from fivenines.config.services import GLOBAL_OBJECTIVE

SERVICES = {"eventual": "global", "strong": "global-strong"}
"""The service name for each consistency mode. Each is shown as a separate service next to ``store``."""


def canary_table_name(service: str) -> str:
    """Return the name of the canaries' own table for a service; they never write to a customer's table."""
    return f"canary-{service}"


def _services(cluster: ClusterConfig) -> dict[str, str]:
    modes = {"eventual", *(table.global_mode for table in cluster.tables)} if len(cluster.regions) > 1 else set()
    return {mode: service for mode, service in SERVICES.items() if mode in modes}


def tables(cluster: ClusterConfig) -> tuple[TableConfig, ...]:
    """Return the configured tables plus the canaries' global tables."""
    known = {table.name for table in cluster.tables}
    added = [{"name": canary_table_name(service), "global": mode} for mode, service in _services(cluster).items()]
    return (
        *cluster.tables,
        *(
            TableConfig.model_validate(table_settings)
            for table_settings in added
            if table_settings["name"] not in known
        ),
    )


def endpoints(cluster: ClusterConfig, regional: EndpointConfig) -> tuple[EndpointConfig, ...]:
    """Return a copy of the regional endpoint for each global table, since there is no global endpoint."""
    shared = {
        "replicas": tuple(name for name in cluster.regions if name != cluster.witness),
        "signing_region": cluster.region,
        "operations": ("write", "strong_read", "eventual_read"),
    }
    return tuple(
        regional.model_copy(update={"name": service, "service": service, "table": canary_table_name(service), **shared})
        for service in _services(cluster).values()
    )


def underlying_endpoints(cluster: ClusterConfig) -> dict[str, str]:
    """Map each of :func:`endpoints` to the regional endpoint it uses, so that its failure opens one incident."""
    return dict.fromkeys(_services(cluster).values(), cluster.endpoints[0])


def objectives(cluster: ClusterConfig) -> dict[str, float]:
    """Return the objective of every global table, under the names used by servers, customers and canaries."""
    probed = [
        name for service in _services(cluster).values() for name in (service, f"{service}/{canary_table_name(service)}")
    ]
    return dict.fromkeys([*probed, *(table.name for table in tables(cluster) if table.global_mode)], GLOBAL_OBJECTIVE)
