"""Decide whether a location's results for a check or DynamoDB endpoint still count (pure)."""

from collections.abc import Callable

from fivenines_core.model.inventory import Inventory

type IsGone = Callable[[str, str], bool]
"""A test that takes a check and a location, and is true if that location no longer runs that check."""


def wanted_locations(inventory: Inventory) -> dict[str, tuple[str, ...]]:
    """Return the locations that the ``from`` of each check and endpoint names; empty means all."""
    checks = {name: check.locations for each in inventory.services.values() for name, check in each.checks.items()}
    return {**inventory.endpoints, **checks}


class Placement:
    """The ``from`` of every check and endpoint that has one."""

    def __init__(self, inventory: Inventory) -> None:
        self._locations = {check: frozenset(names) for check, names in wanted_locations(inventory).items() if names}

    def excludes(self, check: str, location: str) -> bool:
        """Return whether a check is for other locations only. Without ``from`` it accepts any, even an unlisted one."""
        return check in self._locations and location not in self._locations[check]
