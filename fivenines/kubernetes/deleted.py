"""Decide when a deleted route is no longer probed. Its deletion may be the outage, so that is not at once (pure)."""

from collections.abc import Collection, Mapping, Sequence

from msgspec.structs import replace

from fivenines.kubernetes.route import Route
from fivenines.kubernetes.services import service_name
from fivenines_core.model.time_units import HOUR_SECONDS


def without_replaced(routes: Sequence[Route]) -> list[Route]:
    """Drop the deleted routes whose host and path another object serves, as after a move to an HTTPRoute."""
    served = {route.place for route in routes if route.scheme and route.deleted_at is None}
    return [route for route in routes if route.deleted_at is None or route.place not in served]


def without_expired(
    routes: Sequence[Route], pages: Mapping[str, str], unanswered: Collection[str], now: float
) -> list[Route]:
    """Drop the deleted routes whose page has ended, or that have had none for an hour.

    ``pages`` has the incident of each service whose page is open. ``unanswered`` are the queries that the API server has
    not answered. Their routes stay, since they may have been made anew.
    """
    kept = []
    for route in routes:
        if route.deleted_at is None or route.query in unanswered:
            kept.append(route)
            continue
        incident = pages.get(service_name(route.host), "")
        # After a page was resolved by hand, the failure soon opens another incident.
        has_page_ended = bool(route.incident) and incident != route.incident
        if not has_page_ended and (incident or now - route.deleted_at < HOUR_SECONDS):
            kept.append(replace(route, incident=incident))
    return kept
