"""Addresses as people write them: one, several, or those of each zone (pure)."""

from collections import Counter
from typing import Any


def several(given: Any) -> Any:
    """One is a list of one."""
    if not given:
        raise ValueError("name at least one")
    return given if isinstance(given, list) else [given]


def by_zone(given: Any) -> Any:
    """Addresses without a zone are those of the zone without a name."""
    if not given:
        raise ValueError("name an address in each zone: {az1: 10.0.1.5, az2: 10.0.2.5}, or addresses alone")
    return given if isinstance(given, dict) else {"": given}


def apart(zones: dict[str, tuple[str, ...]]) -> dict[str, tuple[str, ...]]:
    """Each address is in one zone, once."""
    addresses = [address for some in zones.values() for address in some]
    twice = sorted(address for address, times in Counter(addresses).items() if times > 1)
    if twice:
        raise ValueError(f"{', '.join(twice)} stands here twice")
    return zones
