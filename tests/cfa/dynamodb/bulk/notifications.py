"""Reading the notifications that the bulk runner stored."""

from typing import Any


def webhook_messages(found: dict[str, Any]) -> list[tuple[str, int]]:
    """Return the notifications for the webhook."""
    return [(event, n) for _, event, n, place in found["told"] if place == "webhook"]


def lines(incident: dict[str, Any]) -> list[tuple[str, str, str | None]]:
    """Return an incident's timeline without its times."""
    return [(line["event"], line["reason"], line["by"]) for line in incident["timeline"] if line["reason"] != "figures"]
