"""Build an incident's page: key facts, next steps, responses, related services and incidents, timeline (pure).

The statistics behind the incident are in :mod:`dashboards.console.evidence`.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from dashboards.console import overview, wording
from dashboards.console.incident import card, duration_of, failure_ratio, is_acute, mute_text
from dashboards.console.incident_traffic import (
    SERVICES_MAX,
    WorstPart,
    parts_heading,
    recordable_stops,
    traffic_findings,
    worst_parts,
)
from dashboards.console.timeline import audience_text, reason_text, shown_entries
from fivenines_core.model.budget_window import in_window
from fivenines_core.model.contracts import allowed_seconds
from fivenines_core.model.deployment_wording import source_text, time_in_incident
from fivenines_core.model.faults import fault_text, start_before_page
from fivenines_core.model.formatting import budget_percent, plural
from fivenines_core.model.gap_events import GapEvent
from fivenines_core.model.grouping import group_by
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.public_updates import numbered_updates
from fivenines_core.model.reasons import phrase_of
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.api_accounts import DEFAULT_WINDOW
from fivenines_core.wire.api_incidents import Incident, IncidentOutage
from fivenines_core.wire.api_monitoring import MuteSettings
from fivenines_core.wire.api_services import Service
from fivenines_core.wire.incident import MAX_FAULTS, UNCONFIRMED_ENDS, AffectedService, FailureExample, TimelineEntry

GRAPHS_MAX = 3
RESPONSES_MAX = 3
RECENT_SECONDS = 3_400
"""Graphs of probes that begin within this time have steps of seconds; older ones have steps of five minutes.

The alarm engine has steps of seconds for the last hour (``FINE_SECONDS`` in :mod:`cfa.services.history`). This is a
little less, so that a graph's start is still within that hour when the engine gets the request.
"""
EVENT_LABELS = {
    "folded": "Merged into another incident",
    "noted": "Note",
    "published": "Public update",
    "retracted": "Public update retracted",
    "included": "Exclusion undone",
}


@dataclass(frozen=True, slots=True)
class Fact:
    """One key fact: a heading, a value in large type and a line of detail."""

    label: str
    value: str
    detail: str


@dataclass(frozen=True, slots=True)
class Response:
    """A typical failed attempt: the request, its ``result`` in a few words, any ``detail`` beyond that, and the attempt itself."""

    request: str
    result: str
    detail: str
    example: FailureExample


@dataclass(frozen=True, slots=True)
class Related:
    """A link to a related service or incident. ``key`` is its name or id, and ``mood`` selects the symbol."""

    key: str
    title: str
    mood: str
    detail: str


@dataclass(frozen=True, slots=True)
class TimelineRow:
    """One row of the timeline. ``offset`` is the time since the first failure.

    ``update`` is the number of a public update that can be retracted.
    """

    at: float
    offset: str
    event: str
    detail: str
    note: str
    update: int | None


@dataclass(frozen=True, slots=True)
class IncidentPage:
    """The contents of an incident's page.

    ``contacts`` are its services that have a runbook or an owner. ``traffic`` has a label and a text for each finding
    about real requests. ``faults`` has the start time and a description of each separate failure, and
    ``deployments`` the same of each deployment.
    """

    facts: tuple[Fact, ...]
    next_steps: tuple[str, ...]
    contacts: tuple[Service, ...]
    responses: tuple[Response, ...]
    traffic: tuple[tuple[str, str], ...]
    stops: tuple[GapEvent, ...]
    parts_heading: str
    parts: tuple[WorstPart, ...]
    services: tuple[Related, ...]
    incidents: tuple[Related, ...]
    timeline: tuple[TimelineRow, ...]
    faults: tuple[tuple[float, str], ...]
    deployments: tuple[tuple[float, str], ...]


def build(
    incident: Incident,
    services: Mapping[str, Service],
    others: Sequence[Incident],
    now: float,
    *,
    narrowed: Incident | None = None,
    mutes: Sequence[MuteSettings] = (),
) -> IncidentPage:
    """Build the page. ``services`` has the incident's services and their dependencies, ``others`` nearby incidents.

    A team's link names some of the incident's services. ``narrowed`` is then the incident with only those, and their
    downtime heads the page. ``mutes`` are the active silences and windows.
    """
    own = [services.get(name) or Service(name=name) for name in services_of(incident)[:SERVICES_MAX]]
    update_numbers = {update: number for number, update in numbered_updates(incident.timeline).items()}
    return IncidentPage(
        faults=tuple((fault.since, fault_text(fault, incident)) for fault in incident.faults[-MAX_FAULTS:]),
        deployments=tuple(
            (each.at, f"{each.service} {each.version}, {time_in_incident(each, incident)}; {source_text(each)}")
            for each in incident.deployments
        ),
        facts=(
            _duration_fact(incident, now),
            *_cost_facts(incident, narrowed or incident, own, services),
            _notified_fact(incident),
        ),
        next_steps=_next_steps(incident),
        contacts=tuple(service for service in own if service.runbook or service.owner),
        responses=_responses(incident),
        traffic=tuple((label, text) for label, text in traffic_findings(incident) if text not in ("", wording.NOTHING)),
        stops=tuple(recordable_stops(incident, now)),
        parts_heading=parts_heading(incident),
        parts=tuple(worst_parts(incident)),
        services=(*(_own_service(incident, service, now, mutes) for service in own), *_dependencies(own, services)),
        incidents=_related_incidents(incident, others, now),
        timeline=tuple(
            _timeline_row(_with_mutes_in_words(event, mutes, incident.time_zone), incident, update_numbers.get(event))
            for event in shown_entries(incident)
        ),
    )


def with_recovery(incident: Incident, services: Mapping[str, Service]) -> Incident:
    """Return an open incident with its ``recovered_at``, which the alarm engine sends only in the rows of ``services``.

    A job's incident needs this. One that lists ``affected`` services has their times of recovery already, and is
    returned unchanged.
    """
    if incident.state != "open" or incident.affected:
        return incident
    times = (each.recovered_at for row in services.values() for each in row.incidents if each.id == incident.id)
    return replace(incident, recovered_at=next(times, None) or None)


def services_of(incident: Incident) -> list[str]:
    """Return the names of the incident's services."""
    return list(incident.services) or ([incident.scope.service] if incident.scope.service else [])


def graphed_services(incident: Incident) -> list[str]:
    """Return the services to draw. An incident without failed, slow or missing requests has no graph."""
    has_graph = incident.evidence.attempts or any(each.traffic for each in incident.affected)
    return services_of(incident)[:GRAPHS_MAX] if has_graph else []


def graph_span(incident: Incident, now: float, *, has_fine_steps: bool = True) -> tuple[int, int | None]:
    """Return the time to draw: the outage and a margin on each side. The end is None while the incident is open.

    The margin doubles from time to time instead of growing, so that the cached graph serves many updates of the page.
    ``has_fine_steps`` is false for a graph of real requests, whose steps are never shorter than five minutes.
    """
    ended_at = incident.ended_at or incident.closed_at
    started_at = incident.first_started_at
    length = (ended_at or now) - started_at
    if incident.is_about_standing_errors and length > DAY_SECONDS:
        # Its figures are those of a day, and it may be open for longer than any graph can be.
        whole_hour = int(ended_at or now) // 3_600 * 3_600
        return whole_hour - DAY_SECONDS, None if ended_at is None else int(ended_at)
    # The margin is a quarter of the length, but at least 100 seconds, rounded up to a power of two.
    margin = 2 ** math.ceil(math.log2(max(100.0, length / 4)))
    if not has_fine_steps or now - started_at + margin > RECENT_SECONDS:
        # With steps of five minutes, this leaves six of them on each side.
        margin = max(margin, 1_800)
    return int(started_at - margin), None if ended_at is None else int(ended_at + margin)


def _duration_fact(incident: Incident, now: float) -> Fact:
    if incident.is_about_standing_errors and incident.state == "open":
        return Fact("Seen for", duration_of(incident, now), "these errors are no outage, and page nobody")
    if incident.state == "open":
        # The timeline of a reopened incident also has the pages for its earlier outages.
        pages = [each.at for each in incident.timeline if each.event == "paged" and each.at >= incident.started_at]
        first_paged_at = min(pages, default=incident.paged_at)
        paged = ""
        if first_paged_at and incident.notifies:
            paged = f", paged after {wording.duration(first_paged_at - start_before_page(incident, first_paged_at))}"
        return Fact(
            "Duration",
            duration_of(incident, now),
            f"{'until it recovered' if incident.works_since else 'so far'}{paged}",
        )
    return Fact("Duration", duration_of(incident, now), reason_text(incident.closed_reason))


def _cost_facts(
    incident: Incident, narrowed: Incident, own: Sequence[Service], services: Mapping[str, Service]
) -> list[Fact]:
    """Return what the incident has cost, by the first measure that applies.

    Downtime is taken from ``narrowed``, which is the whole incident unless the link names only some of its services.
    """
    if facts := _standing_facts(incident, own):
        return facts
    if facts := _part_facts(narrowed, services):
        return facts
    if facts := _downtime_facts(narrowed, services):
        return facts
    return _request_facts(incident, own)


def _standing_facts(incident: Incident, own: Sequence[Service]) -> list[Fact]:
    """Return the share and the daily cost of standing errors, which are steady failures that are no outage.

    Any other incident has no such facts. ``own`` are the incident's services.
    """
    traffic = incident.affected[0].traffic if incident.is_about_standing_errors else None
    if traffic is None:
        return []
    counts = f"{wording.whole(traffic.failures)} of {plural(traffic.requests, 'request')}"
    facts = [Fact("Failed", wording.failed_percent(traffic.share), f"{counts} within a day, outside outages")]
    if allowed := own[0].downtime_allowed_seconds:
        spent = budget_percent(traffic.share * DAY_SECONDS / allowed)
        whole = f"of {wording.duration(allowed)} {in_window(own[0].window)}, at this rate"
        facts.append(Fact("Error budget used a day", spent, whole))
    return facts


def _part_facts(incident: Incident, services: Mapping[str, Service]) -> list[Fact]:
    """Return the downtime of the worst part and that of its service, or nothing if the part does not stand out.

    One tenant can be down entirely while its service loses very little time. A part stands out if its downtime exceeds
    that of every whole service by more than a second.
    """
    worst = next(iter(worst_parts(incident)), None)
    if worst is None or worst.downtime_seconds <= (incident.downtime or 0.0) + 1:
        return []
    service = services.get(worst.service) or Service(name=worst.service)
    of_service = incident.downtime_by_service[worst.service]
    of_part = service.downtime_allowed_seconds and allowed_seconds(service.objective, BUDGET_SECONDS)
    return [
        # The budget of a tenant or route always covers 30 days.
        _cost_fact(f"{worst.label} {worst.part}", worst.downtime_seconds, of_part, DEFAULT_WINDOW),
        _cost_fact(f"all of {service.label}", of_service, service.downtime_allowed_seconds, service.window),
    ]


def _cost_fact(whose: str, seconds: float, allowed: float | None, window: str) -> Fact:
    detail = (
        f"{budget_percent(seconds / allowed)} of its {wording.duration(allowed)} {in_window(window)}" if allowed else ""
    )
    return Fact(f"Downtime of {whose}", wording.duration(seconds) if seconds >= 1 else "under 1 s", detail)


def excused_text(outages: Sequence[IncidentOutage]) -> str:
    """Say how much of some outages is no downtime. It is usually empty."""
    excused = {
        "planned": sum(outage.planned_downtime_seconds for outage in outages),
        "excluded": sum(outage.excluded_downtime_seconds for outage in outages),
    }
    return " and ".join(f"{wording.duration(seconds)} {kind}" for kind, seconds in excused.items() if seconds)


def _downtime_facts(incident: Incident, services: Mapping[str, Service]) -> list[Fact]:
    """Return the downtime of the service that was down longest, and its share of the budget, if any was down."""
    by_service = incident.downtime_by_service
    if not (seconds := incident.downtime):
        excused = excused_text([each for each in incident.outages if each.service in by_service])
        return [Fact("Downtime", "None", excused)] if excused else []
    name = max(by_service, key=by_service.__getitem__)
    service = services.get(name) or Service(name=name)
    whose = f"of {service.label}{', the longest' if len(incident.affected) > 1 else ''}"
    if excused := excused_text([each for each in incident.outages if each.service == name]):
        whose += f", besides {excused}"
    facts = [Fact("Downtime", wording.duration(seconds), whose)]
    if allowed := service.downtime_allowed_seconds:
        whole = f"of {wording.duration(allowed)} {in_window(service.window)}"
        facts.append(Fact("Error budget used", budget_percent(seconds / allowed), whole))
    return facts


def _request_facts(incident: Incident, own: Sequence[Service]) -> list[Fact]:
    """Return the failure ratio, and for a database the error budget spent."""
    evidence = incident.evidence
    facts = []
    if evidence.attempts:
        counts = f"{wording.whole(evidence.failures)} of {plural(evidence.attempts, 'request')}"
        facts.append(Fact("Slow" if incident.category == "latency" else "Failed", failure_ratio(incident), counts))
    if evidence.budget_burned and not (incident.affected or any(service.has_uptime for service in own)):
        facts.append(Fact("Error budget used", budget_percent(evidence.budget_burned), "of 30 days' budget"))
    return facts


def _notified_fact(incident: Incident) -> Fact:
    """Return the destinations that have accepted the notification, and those still pending.

    ``incident.told`` maps each destination to the time at which it accepted, or to None while that is pending. It
    leaves out the log, and is itself None if the deliveries are unknown.
    """
    if incident.told is None:
        return Fact("Notified", wording.NOTHING, "")
    if not incident.told:
        if not incident.notifies:
            return Fact("Notified", "Nobody", "it has notify: none")
        if incident.is_blip:
            return Fact("Notified", "Nobody", "it was too short to page")
        if incident.muted_by:
            return Fact("Notified", "Nobody", "it was muted")
        if incident.severity == "watch":
            return Fact("Notified", "Nobody", "it is only recorded")
        return Fact("Notified", "Only the log", f"no other destination accepts {incident.severity}s")
    reached = [incident.destination_titles.get(name, name) for name, at in incident.told.items() if at is not None]
    waiting = [incident.destination_titles.get(name, name) for name, at in incident.told.items() if at is None]
    detail = f"not delivered yet to {wording.listing(waiting)}" if waiting else "delivered"
    if len(reached) > 1:  # their names would fill several lines of large type
        return Fact("Notified", plural(len(reached), "destination"), f"{wording.listing(reached)}; {detail}")
    return Fact("Notified", reached[0] if reached else "Nobody yet", detail)


def _next_steps(incident: Incident) -> tuple[str, ...]:
    """Return the alarm engine's steps, or else what is left to do on this page."""
    if incident.next_steps:
        return tuple(map(wording.capital, incident.next_steps))
    return (
        "Add a note with what you find" if incident.state == "open" else "Add a note with the cause, for the report",
    )


def _responses(incident: Incident) -> tuple[Response, ...]:
    """Return a typical failure of each of the first few failing checks, or a single one for a database.

    The typical one has the commonest reason, and a response body if possible.
    """
    by_check = group_by(incident.failed_requests, lambda example: example.check if incident.is_about_checks else None)
    typical = [
        max(examples, key=lambda example: (incident.reasons.get(example.reason, 0), bool(example.body)))
        for examples in list(by_check.values())[:RESPONSES_MAX]
    ]
    return tuple(map(_response, typical))


def _response(example: FailureExample) -> Response:
    result = result_of(example)
    detail = example.detail or ""
    repeats_result = detail.casefold().endswith(result.casefold())
    return Response(request_of(example), result, "" if repeats_result else detail, example)


def request_of(example: FailureExample) -> str:
    """Describe what a failed attempt requested."""
    operation = wording.operation(example.operation or "request")
    return example.asked or (f"{operation} at endpoint {example.check}" if example.check else operation)


def result_of(example: FailureExample) -> str:
    """Describe how an attempt failed, with the HTTP status if there was one."""
    phrase = phrase_of(example.reason, example.status)
    return f"{phrase} (HTTP {example.status})" if example.status and str(example.status) not in phrase else phrase


def _own_service(incident: Incident, service: Service, now: float, mutes: Sequence[MuteSettings]) -> Related:
    """Describe a service in the incident. If there are several, each has its own duration and downtime."""
    affected = next((affected for affected in incident.affected if affected.service == service.name), None)
    is_about_location = bool(incident.scope.location)
    if affected is None or len(incident.affected) == 1 or is_about_location:
        display = overview.state(service)
        return Related(service.name, service.label, display.mood, f"in this incident · now {display.word.lower()}")
    is_over = affected.state == "recovered" or (affected.recovered_at and service.state == "ok")
    if affected.state == "recovered" and not affected.has_recovered:
        mood = "unknown"
    elif is_over:
        mood = "healthy"
    elif affected.muted_by:
        mood = "planned"
    elif affected.state == "failing" and incident.severity == "page":
        mood = "failing"
    else:
        mood = "warn"
    details = _affected_details(incident, affected, now)
    if affected.muted_by and affected.state != "recovered":
        details.append(mute_text(affected.muted_by, mutes, now, incident.time_zone))
    return Related(service.name, service.label, mood, " · ".join(details))


def _affected_details(incident: Incident, affected: AffectedService, now: float) -> list[str]:
    details = [affected.summary] if affected.summary else []
    if affected.only_traffic:
        details.append(f"seen by {wording.listing(affected.traffic_sources)}")
    if affected.recovered_at and affected.state != "recovered":
        details.append(wording.recovered(affected.recovered_at, now))
    elif affected.since is not None:
        length = wording.duration((affected.until or incident.ended_at or now) - affected.since)
        if affected.state == "recovered" and not affected.has_recovered:
            details.append(f"closed after {length}: {reason_text(affected.end_reason)}")
        else:
            details.append(f"back after {length}" if affected.state == "recovered" else f"for {length}")
    if affected.downtime_seconds:
        details.append(wording.downtime(affected.downtime_seconds))
    if affected.acknowledged_by:
        details.append(f"acknowledged by {affected.acknowledged_by}")
    return details


def _dependencies(own: Sequence[Service], services: Mapping[str, Service]) -> list[Related]:
    """Return the services outside the incident that its services need, with their present state."""
    related = []
    for name in sorted({need for service in own for need in service.needs} - {service.name for service in own}):
        needed = services.get(name) or Service(name=name)
        display = overview.state(needed)
        by = wording.listing([service.label for service in own if name in service.needs])
        related.append(Related(name, needed.label, display.mood, f"needed by {by} · now {display.word.lower()}"))
    return related


def _related_incidents(incident: Incident, others: Sequence[Incident], now: float) -> tuple[Related, ...]:
    """Return the incidents that were merged with this one or explain it, and then those at the same time."""
    relations = {incident.folded_into: "this incident was merged into it"} if incident.folded_into else {}
    relations |= dict.fromkeys(incident.suppressors.incidents, "explains this incident")
    relations |= dict.fromkeys(incident.children, "merged into this incident")
    known = {other.id: other for other in others if other.id != incident.id}
    for other in known.values():
        # Standing errors and unsent reports last for weeks, so everything happens at the same time as they do.
        are_acute = is_acute(incident) and is_acute(other)
        # ``others`` were selected by their time of closing, which can be well after the end of the failures.
        if (other.ended_at or now) >= incident.started_at and are_acute:
            relations.setdefault(other.id, "at the same time")
    return tuple(_incident_link(key, known.get(key), relation, now) for key, relation in relations.items())


def _incident_link(key: str, other: Incident | None, relation: str, now: float) -> Related:
    if other is None:
        return Related(key, key, "unknown", relation)
    summary = card(other, now, "UTC")
    return Related(key, summary.title, summary.mood, f"{relation} · {summary.severity}, {summary.state}")


def _with_mutes_in_words(event: TimelineEntry, mutes: Sequence[MuteSettings], zone: str) -> TimelineEntry:
    """Replace the ids in the note of a ``muted`` entry, for as long as those mutes are active."""
    ids = [mute.id for mute in mutes if event.event == "muted" and mute.id in (event.note or "").split(", ")]
    return replace(event, note=mute_text(ids, mutes, event.at, zone)) if ids else event


def _timeline_row(event: TimelineEntry, incident: Incident, update: int | None) -> TimelineRow:
    """Format one event. The detector's reason for opening or paging is left to the evidence."""
    severity = event.severity if event.event in ("opened", "reopened") else ""
    reason = reason_text(event.reason) if event.event in ("updated", "closed", "muted", "unmuted") else ""
    label = EVENT_LABELS.get(event.event) or wording.capital(wording.phrase(event.event))
    if event.event == "closed" and event.reason not in UNCONFIRMED_ENDS:
        label = "Resolved"
    audience = audience_text(event)
    detail = ", ".join(part for part in (severity, reason, audience, event.by and f"by {event.by}") if part)
    offset = event.at - incident.first_started_at
    offset_text = f"+{wording.duration(offset)}" if offset >= 0 else ""
    return TimelineRow(event.at, offset_text, label, detail, event.note or "", update)
