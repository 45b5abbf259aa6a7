"""Pydantic validators for addresses given as a single value, a list, or a mapping by zone (pure)."""

from collections import Counter
from typing import Any

from pydantic import BeforeValidator


def as_nonempty_list(value: Any) -> Any:
    """Wrap a single value in a list; reject an empty value."""
    if not value:
        raise ValueError("name at least one")
    return value if isinstance(value, list) else [value]


NOT_EMPTY = BeforeValidator(as_nonempty_list)


def as_zone_mapping(value: Any) -> Any:
    """Return a mapping by zone; addresses given without a zone go under the zone name ""."""
    if not value:
        raise ValueError("name an address in each zone: {az1: 10.0.1.5, az2: 10.0.2.5}, or addresses alone")
    return value if isinstance(value, dict) else {"": value}


def require_unique_addresses(zones: dict[str, tuple[str, ...]]) -> dict[str, tuple[str, ...]]:
    """Return ``zones`` unchanged, or raise ValueError if an address occurs more than once."""
    addresses = [address for zone_addresses in zones.values() for address in zone_addresses]
    duplicates = sorted(address for address, times in Counter(addresses).items() if times > 1)
    if duplicates:
        raise ValueError(f"{', '.join(duplicates)} is listed twice")
    return zones
