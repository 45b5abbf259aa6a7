"""Select the rows of the status matrix that the configuration still probes (pure)."""

from typing import Any

from cfa.config import CfaConfig


def current_cells(cells: list[dict[str, Any]], config: CfaConfig) -> list[dict[str, Any]]:
    """Leave out removed checks and endpoints, and the locations that their ``from`` no longer names."""
    inventory = config.inventory
    checks = (check for service in inventory.services.values() for check in service.checks.values())
    # A cell's ``endpoint`` is an endpoint's name or a check's id. One without chosen locations is probed from all.
    chosen_locations = {**inventory.endpoints, **{check.id: check.locations for check in checks if check.locations}}
    current = []
    for cell in cells:
        if f"endpoint={cell['endpoint']}" in config.removed:
            continue
        locations = chosen_locations.get(cell["endpoint"])
        if not locations or cell["zone"] in locations:
            current.append(cell)
    return current
