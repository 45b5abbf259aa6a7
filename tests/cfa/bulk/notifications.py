"""Reading the notifications that the bulk runner stored."""

from typing import Any


def told(found: dict[str, Any]) -> list[tuple[str, int]]:
    """What the webhook was told."""
    return [(event, n) for _, event, n, place in found["told"] if place == "webhook"]


def lines(incident: dict[str, Any]) -> list[tuple[str, str, str | None]]:
    """Its timeline without times."""
    return [(line["event"], line["reason"], line["by"]) for line in incident["timeline"] if line["reason"] != "figures"]
