"""Derive a table's throughput limit, in capacity units a second, from its definition (pure).

Sources: the DynamoDB developer guide's pages on burst capacity, on-demand capacity mode and quotas.
"""

from cluster.config import ClusterConfig
from cluster.contract.admission import Access, Cause, Limit
from cluster.contract.store import Index, Table
from cluster.replica.node_capacity import is_reserved

NEW_ON_DEMAND_UNITS = (12_000.0, 4_000.0)
"""The read and write units with which an on-demand table starts."""
ACCOUNT_UNITS = 40_000.0
"""The account's quota for one on-demand table or index, in read or write units a second."""
ON_DEMAND_BURST_SECONDS = 5.0
"""An on-demand table can save up this many seconds of unused capacity."""


def limit_of(table: Table, index: Index | None, access: Access, config: ClusterConfig) -> Limit | None:
    """Return the limit of a table or its global ``index``; None when only its partitions limit it."""
    if not config.admission.table_limits:
        return None
    name = index.name if index else ""
    owner = index or table
    options = index or table.options
    if table.billing_mode == "PROVISIONED" and (units := _units_for(access, (owner.read_units, owner.write_units))):
        return Limit(table.id, name, access, Cause.PROVISIONED, units, units, config.admission.burst_seconds)
    # The table is on demand. DynamoDB's WarmThroughput raises its starting rate, and OnDemandThroughput caps the rate.
    initial = max(_units_for(access, NEW_ON_DEMAND_UNITS), _units_for(access, options.warm_units))
    most = _units_for(access, options.on_demand_limits)
    if most > 0:
        return Limit(table.id, name, access, Cause.MAX_ON_DEMAND, min(initial, most), most, ON_DEMAND_BURST_SECONDS)
    # The account's quota does not apply to the store's internal tables, or to those in its configuration.
    if is_reserved(table, [configured.name for configured in config.tables]):
        return None
    return Limit(table.id, name, access, Cause.ACCOUNT, initial, max(initial, ACCOUNT_UNITS), ON_DEMAND_BURST_SECONDS)


def _units_for(access: Access, units: tuple[float, float] | None) -> float:
    """Return the read or the write units of a setting, or 0 if it is not set."""
    read_units, write_units = units or (0, 0)
    return float(write_units if access == "Write" else read_units)
