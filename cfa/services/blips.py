"""Recognise and list blips: outages that ended before the service's ``page_after``, and notified nobody (pure)."""

from collections.abc import Sequence
from typing import Any

from cfa.incidents.incident import Incident
from cfa.messages.titles import title_of
from fivenines_core.model.inventory import Inventory

BLIP_HISTORY_SECONDS = 30 * 86_400
MAX_LISTED_BLIPS = 20


def is_blip(incident: Incident) -> bool:
    """Return whether the incident is the record of a blip."""
    return incident.closed_reason == "blip"


def blips_view(blips: Sequence[Incident], inventory: Inventory) -> dict[str, Any]:
    """Return the fields ``blips`` and ``blips_total`` of a service's detail. ``blips`` is sorted newest first."""
    rows = [
        {
            "id": blip.id,
            "title": title_of(blip, inventory),
            "first_failure_at": blip.first_failure_at,
            "closed_at": blip.closed_at,
            "duration_seconds": blip.duration_seconds,
            "downtime_seconds": blip.affected[0].downtime_seconds if blip.affected else None,
        }
        for blip in blips[:MAX_LISTED_BLIPS]
    ]
    return {"blips": rows, "blips_total": len(blips)}
