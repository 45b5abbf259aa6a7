"""Derive the tables, endpoints and objectives for probing the bundled demo store's global tables (pure).

A global table is replicated across regions, with either eventual or strong consistency. When the store has several
regions, the canaries probe one global table per consistency mode, in addition to their regional table. Each of these
tables is reported as a service of its own.
"""

from canary.config import EndpointConfig
from cluster.config import ClusterConfig, TableConfig
from fivenines.config.services import GLOBAL_OBJECTIVE

SERVICES = {"eventual": "global", "strong": "global-strong"}
"""The service name for each consistency mode. The regional table's service is called ``store``."""


def canary_table_name(service: str) -> str:
    """Return the name of the canaries' own table for a service; they never write to a customer's table."""
    return f"canary-{service}"


def _services(cluster: ClusterConfig) -> dict[str, str]:
    """Return the entries of ``SERVICES`` to probe.

    A single region has none. Several regions always have the eventual mode, and the strong mode if a table uses it.
    """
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
    """Return the endpoints through which the canaries probe the global tables.

    Global tables have no address of their own, so each endpoint is a renamed copy of the regional one.
    """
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
    """Map the name of each global table's endpoint to the regional endpoint that it is a copy of.

    With this mapping, a failure of the regional endpoint opens one incident instead of one per copy.
    """
    return dict.fromkeys(_services(cluster).values(), cluster.endpoints[0])


def objectives(cluster: ClusterConfig) -> dict[str, float]:
    """Return the availability objective of every global table, by table name.

    Servers and customers report under a table's real name. Canaries report under ``SERVICE`` or ``SERVICE/TABLE``, so
    those names are included too.
    """
    probed = [
        name for service in _services(cluster).values() for name in (service, f"{service}/{canary_table_name(service)}")
    ]
    return dict.fromkeys([*probed, *(table.name for table in tables(cluster) if table.global_mode)], GLOBAL_OBJECTIVE)
