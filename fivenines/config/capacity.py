"""Refuse more services than the alarm engine can keep figures for (pure).

The engine keeps figures for each scope, such as a service, a check, an address or a zone, up to ``MAX_NODES``.
"""

from canary.config import CanaryConfig
from cfa.config.policy import MAX_NODES
from fivenines_core.model.inventory import Inventory


def capacity_problem(canary: CanaryConfig, inventory: Inventory) -> str | None:
    """Return a message if the scopes that the configuration certainly needs exceed the engine's limit."""
    probed = [service for service in inventory.services.values() if service.checks]
    addresses = {hop.address for hop in canary.path_hops}
    zones = {hop.zone for hop in canary.path_hops}
    shared = 2 + 2 * len(inventory.locations)  # the region, the operation, and each location with its host
    excess = len(probed) + len(canary.checks) + len(addresses) + len(zones) + shared - MAX_NODES
    if excess <= 0:
        return None
    return (
        f"{len(probed):,} services with {len(canary.checks):,} checks are more than one alarm engine follows: its limit "
        f"is {MAX_NODES:,} services, checks and addresses together, and these are {excess:,} too many; "
        "move some services to a second fivenines"
    )
