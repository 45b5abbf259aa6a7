"""Select the rows of the status matrix that the configuration still probes (pure)."""

from typing import Any

from cfa.config import CfaConfig


def current_cells(cells: list[dict[str, Any]], config: CfaConfig) -> list[dict[str, Any]]:
    """Leave out removed checks and endpoints, and the locations that their ``from`` no longer names."""
    inventory = config.inventory
    checks = (check for service in inventory.services.values() for check in service.checks.values())
    chosen = {**inventory.endpoints, **{check.id: check.locations for check in checks if check.locations}}
    return [
        cell
        for cell in cells
        if f"endpoint={cell['endpoint']}" not in config.removed
        and (not (locations := chosen.get(cell["endpoint"])) or cell["zone"] in locations)
    ]
