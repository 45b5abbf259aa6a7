"""Tell when a service's requests had stopped, for its state, its graphs and the status pages (pure)."""

from collections.abc import Iterable
from math import inf

from cfa.engine.evaluator import Evaluator
from cfa.services.open_incidents import OpenIncident
from cfa.uptime.book import UptimeBook
from fivenines_core.model.spans import Span, union
from fivenines_core.model.stops import still_counting


def stopped_since(evaluator: Evaluator, service: str, incidents: Iterable[OpenIncident]) -> float | None:
    """Return since when no source has counted a service's requests. None if one does, or if it is known to be down."""
    since = None
    for each in incidents:
        affected = each.incident.affected_service(service)
        traffic = affected.traffic if affected and not each.recovered_at else None
        if traffic and traffic.has_stopped and not traffic.is_over and not still_counting(traffic):
            since = traffic.since
        elif each.fails and each.incident.severity == "page":
            return None
    if since and any(
        alert.has_fired and alert.severity == "page" for alert in evaluator.alerts.failing_alerts(service)
    ):
        return None
    return since


def stopped_times(book: UptimeBook, service: str, source: str | None = None) -> list[Span]:
    """Return the times in which requests had stopped at one ``source``, or else at all. The last may have no end."""
    recorded = book.record.watched.stops
    stops = [stop for name in book.inventory.renames.all_names(service) for stop in recorded.get(name, ())]
    if source is None:
        stops = [stop for stop in stops if not stop.still_counting]
    else:
        stops = [stop for stop in stops if source not in ("checks", *stop.still_counting)]
    return union((stop.since, stop.until or inf) for stop in stops)
