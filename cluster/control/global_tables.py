"""The configuration of global tables, and the operations that they do not allow (pure).

A global table is replicated across regions. A *witness* region votes on a strongly consistent table's writes, but does
not serve the table to clients.
"""

from collections.abc import Iterable

from cluster.config import ClusterConfig
from cluster.contract.store import ErrorKind, Replication, StoreError, Table


def configured(config: ClusterConfig, name: str) -> Replication | None:
    """Return a table's configured replication, or None if it is not replicated to this region."""
    table = next((table for table in config.tables if table.name == name), None)
    if table is None or table.global_mode is None or config.region not in config.regions_of(table):
        return None
    strong = table.global_mode == "strong"
    return Replication(config.region, config.regions_of(table), strong, config.witness if strong else None)


def visible(config: ClusterConfig, table: Table | None) -> Table | None:
    """Return the table, or None if this region is only its witness.

    A table that is removed from the configuration becomes visible, so that it can be deleted.
    """
    return None if config.region == config.witness and is_replicated(config, table) else table


def is_replicated(config: ClusterConfig, table: Table | None) -> bool:
    """Return True if the table is global, and its stored replication settings match the current configuration."""
    return table is not None and table.replication is not None and table.replication == configured(config, table.name)


def refuse_if_strong(feature: str, tables: Iterable[Table]) -> None:
    """Raise UNSUPPORTED if any table is strongly consistent across regions.

    Such tables have no transactions or time to live (DynamoDB's developer guide, "How DynamoDB global tables work").
    """
    for table in tables:
        if table.replication is not None and table.replication.strong:
            problem = f"{table.name} has multi-Region strong consistency, which does not support {feature}"
            raise StoreError(ErrorKind.UNSUPPORTED, problem)


def refuse_deletion(config: ClusterConfig, table: Table | None) -> None:
    """Raise UNSUPPORTED for a configured global table.

    It would be recreated empty, and a Paxos acceptor must never forget what it has accepted.
    """
    if table is not None and is_replicated(config, table):
        raise StoreError(ErrorKind.UNSUPPORTED, f"{table.name} is a global table: remove it from cluster.tables first")
