"""UpdateTimeToLive and DescribeTimeToLive (shell). ``cluster.node.expiry`` deletes the items."""

from typing import Any

from msgspec.structs import replace

from cluster.contract.store import Table
from cluster.model.call import Call
from cluster.model.errors import Invalid
from cluster.model.shapes import check_shape, constraint, required, table_name

_MAX_NAME = 255  # API reference, TimeToLiveSpecification


async def update(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Enable or disable time to live for a table."""
    name, wanted = table_name(parameters), required(parameters, "TimeToLiveSpecification")
    check_shape(wanted, {"Enabled": bool, "AttributeName": str})
    enabled, attribute = required(wanted, "Enabled"), required(wanted, "AttributeName")
    if not 1 <= len(attribute) <= _MAX_NAME:
        bound = f"less than or equal to {_MAX_NAME}" if attribute else "greater than or equal to 1"
        raise constraint(attribute, "timeToLiveSpecification.attributeName", f"Member must have length {bound}")

    def change(table: Table) -> Table:
        if table.ttl_attribute not in (None, attribute):
            raise Invalid(
                f"TimeToLive is active on a different AttributeName: current AttributeName is {table.ttl_attribute}"
            )
        if enabled == (table.ttl_attribute is not None):
            raise Invalid(f"TimeToLive is already {'enabled' if enabled else 'disabled'}")
        return replace(table, ttl_attribute=attribute if enabled else None)

    await call.redefine(name, change)
    return {"TimeToLiveSpecification": {"Enabled": enabled, "AttributeName": attribute}}


async def describe(call: Call, parameters: dict[str, Any]) -> dict[str, Any]:
    """Report whether time to live is enabled, and for which attribute."""
    attribute = (await call.definition(table_name(parameters))).ttl_attribute
    if attribute is None:
        return {"TimeToLiveDescription": {"TimeToLiveStatus": "DISABLED"}}
    return {"TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": attribute}}
