"""The limit that a table's definition sets (pure).

Sources: the developer guide's pages on burst capacity, on-demand capacity mode and quotas.
"""

from cluster.config import ClusterConfig
from cluster.contract.admission import Access, Cause, Limit
from cluster.contract.store import Index, Table
from cluster.replica.node_capacity import is_reserved

NEW_ON_DEMAND_UNITS = (12_000.0, 4_000.0)
ACCOUNT_UNITS = 40_000.0
ON_DEMAND_BURST_SECONDS = 5.0


def limit_of(table: Table, index: Index | None, access: Access, config: ClusterConfig) -> Limit | None:
    """The limit of a table or its global ``index``; None when only its partitions limit it."""
    if not config.admission.table_limits:
        return None
    which, name = int(access == "Write"), index.name if index else ""
    owner, options = index or table, index or table.options
    if table.billing_mode == "PROVISIONED" and (units := float((owner.read_units, owner.write_units)[which])):
        return Limit(table.id, name, access, Cause.PROVISIONED, units, units, config.admission.burst_seconds)
    initial = max(NEW_ON_DEMAND_UNITS[which], float((options.warm_units or (0, 0))[which]))
    if (most := float((options.on_demand_limits or (0, 0))[which])) > 0:
        return Limit(table.id, name, access, Cause.MAX_ON_DEMAND, min(initial, most), most, ON_DEMAND_BURST_SECONDS)
    if is_reserved(table, [configured.name for configured in config.tables]):
        return None
    return Limit(table.id, name, access, Cause.ACCOUNT, initial, max(initial, ACCOUNT_UNITS), ON_DEMAND_BURST_SECONDS)
