"""Say on an incident's page whose real requests fail, and how (pure)."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from dashboards.console import wording
from fivenines_core.model.gap_events import GapEvent, gap_events
from fivenines_core.model.part_wording import plural_label
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.part import Part
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, StopKind

SERVICES_MAX = 50
PARTS_MAX = 6
_STOP_LABELS: dict[StopKind | None, str] = {"refusal": "Refusals counted by", "lost_writer": "Counts missing from"}


@dataclass(frozen=True, slots=True)
class WorstPart:
    """One of the parts that an incident names. ``label`` is its kind, such as ``tenant``, and ``part`` its name."""

    service: str
    label: str
    part: str
    downtime_seconds: float
    detail: str

    @property
    def name(self) -> str:
        """Its full name, such as ``api/acme``."""
        return str(Part(self.service, self.part))


def worst_parts(incident: Incident) -> list[WorstPart]:
    """Return the parts with the most downtime. Those with equal or unknown downtime keep the alarm engine's order."""
    parts = []
    for service, traffic in _traffic_by_service(incident):
        # Counts that are pushed without a ``part`` setting have no page or graph by part.
        if label := traffic.part_label:
            for each in traffic.worst_parts:
                detail = _detail(each, traffic)
                parts.append(WorstPart(service, label, each.name, each.downtime_seconds or 0.0, detail))
    return sorted(parts, key=lambda part: -part.downtime_seconds)[:PARTS_MAX]


def _detail(part: FailedShare, traffic: FailingTraffic) -> str:
    outcome = "were refused" if traffic.has_stopped else "failed"
    text = f"{wording.failed_percent(part.share)} of its requests {outcome}"
    if part.failures:
        text += f", {wording.whole(part.failures)} in all"
    return f"{text}; it is over its 30-day budget" if part.is_over_budget else text


def parts_heading(incident: Incident) -> str:
    """Return a heading for the :func:`worst_parts`, such as ``Worst of 12 tenants``."""
    shown = worst_parts(incident)
    labels = {part.label for part in shown}
    plural = plural_label(labels.pop()) if len(labels) == 1 else "parts"
    count = incident.parts_hit or sum(traffic.part_count for _, traffic in _traffic_by_service(incident))
    return f"Worst of {wording.whole(count)} {plural}" if count > len(shown) else f"Worst {plural}"


def commonest_status(incident: Incident, service: str) -> str:
    """Return the status that most of a service's failed requests had, or "" if it is unknown."""
    traffic = dict(_traffic_by_service(incident)).get(service)
    return traffic.status if traffic else ""


def is_limited_to_parts(incident: Incident, service: str) -> bool:
    """Return whether only certain parts of a service have failed, and none of its checks."""
    for each in incident.affected:
        if each.service == service and each.traffic:
            return each.traffic.is_limited_to_parts and not each.checks
    return False


def traffic_findings(incident: Incident) -> Iterator[tuple[str, str]]:
    """Yield a label and a text for each fact from the servers' and clients' counts. Callers drop the empty ones."""
    for service, traffic in _traffic_by_service(incident):
        whose = f" ({service})" if len(incident.affected) > 1 else ""
        if traffic.has_stopped:
            yield from ((label + whose, text) for label, text in _stop_findings(traffic))
            continue
        yield f"Commonest status{whose}", traffic.status
        yield f"Seen by{whose}", _shares(traffic.sources)
        yield f"Not seen by{whose}", wording.listing(traffic.healthy_sources)
        yield f"By {traffic.part_word}{whose}", _shares(traffic.worst_parts)
        yield f"Zone{whose}", traffic.zone or ""
        yield f"Version{whose}", traffic.version or ""
        yield f"Newer version{whose}", traffic.newer_version or ""
        yield f"Only client{whose}", traffic.lone_client or ""
        yield f"No longer read{whose}", wording.listing(traffic.lost_writers)
        yield f"Routes or hosts that failed later{whose}", wording.listing(traffic.further_routes)
        if traffic.missing_share:
            yield (
                f"Missing after the errors{whose}",
                f"{wording.failed_percent(traffic.missing_share)} of good requests",
            )


def _stop_findings(stop: FailingTraffic) -> Iterator[tuple[str, str]]:
    yield _STOP_LABELS.get(stop.stop_kind, "Requests stopped at"), wording.listing([each.name for each in stop.sources])
    yield f"Only {stop.part_word}", stop.only_part or ""
    if stop.is_limited_to_parts and not stop.only_part:
        yield f"By {stop.part_word}", _shares(stop.worst_parts, "refused")
    yield "No longer read" if stop.stop_kind == "lost_writer" else "Down", wording.listing(stop.lost_writers)
    yield "Expected", f"{stop.stopped_per_minute:,.0f} a minute"
    if stop.missing_share:
        yield "Missing", f"{wording.failed_percent(stop.missing_share)} of good requests"
    if stop.refusal:
        yield "Instead", f"{stop.refusal.name} for {wording.failed_percent(stop.refusal.share)} of requests"
    yield "Not seen by", wording.listing(stop.healthy_sources)


def _stopped_names(service: str, stop: FailingTraffic) -> list[str]:
    """Return the parts that a stop names, or the service if the stop is not limited to parts."""
    if stop.is_limited_to_parts:
        return [str(Part(service, part.name)) for part in stop.worst_parts]
    return [str(Part(service, stop.only_part)) if stop.only_part and stop.part_label else service]


def recordable_stops(incident: Incident, now: float) -> list[GapEvent]:
    """Return the times without good requests, which an operator may record. One that goes on reaches to the last minute."""
    stops = {}
    for each in incident.affected[:SERVICES_MAX]:
        stop = each.traffic
        # The requests of a lost writer are only uncounted, and may all have succeeded.
        if stop and stop.has_stopped and stop.stop_kind != "lost_writer":
            end = each.until or each.recovered_at or incident.ended_at or now // 60 * 60
            for name in _stopped_names(each.service, stop):
                stops[name] = [(int(stop.since), int(end))]
    return gap_events(stops)


def _traffic_by_service(incident: Incident) -> list[tuple[str, FailingTraffic]]:
    return [(each.service, each.traffic) for each in incident.affected[:SERVICES_MAX] if each.traffic]


def _shares(shares: Iterable[FailedShare], outcome: str = "failed") -> str:
    return ", ".join(f"{each.name} ({wording.failed_percent(each.share)} {outcome})" for each in shares)
