"""Convert the values in nested mappings and lists, as JSON and YAML have them (pure)."""

from collections.abc import Callable
from typing import Any


def map_values(value: Any, convert: Callable[[Any], Any]) -> Any:
    """Return a copy of nested mappings and lists with each scalar converted."""
    if isinstance(value, dict):
        return {name: map_values(child, convert) for name, child in value.items()}
    if isinstance(value, list):
        return [map_values(child, convert) for child in value]
    return convert(value)


def map_texts(value: Any, convert: Callable[[str], str]) -> Any:
    """Return a copy of nested mappings and lists with each string converted. Keys stay as they are."""
    return map_values(value, lambda scalar: convert(scalar) if isinstance(scalar, str) else scalar)
