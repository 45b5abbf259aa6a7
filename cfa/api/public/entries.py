"""Reduce incidents, notices and maintenance windows to the entries that the status page lists (pure)."""

import uuid
from collections.abc import Sequence
from datetime import UTC, datetime
from math import inf

from cfa.api.public.impact import Impact, ImpactTime
from cfa.incidents.incident import Incident
from cfa.incidents.maintenance import MaintenanceWindow
from cfa.incidents.public_updates import is_on_page, update_times
from fivenines_core.wire import public_status as public
from fivenines_core.wire.notice import Notice
from fivenines_core.wire.part import WholeService

_ID_NAMESPACE = uuid.UUID("6f1d5c0e-52b7-4a43-9d3c-59a7f0c1e8b4")
_NOT_FOR_EVERY_PAGE = ("acknowledged", "noted", "muted", "published", "retracted", "excluded", "included")
"""The events that may be internal or meant for another page. By themselves, they do not move ``updated_at``."""


def _public_id(*parts: object) -> str:
    """Return a stable UUID. Internal ids cannot be published: they name zones, addresses and other services."""
    return str(uuid.uuid5(_ID_NAMESPACE, " ".join(map(str, parts))))


def moment(at: float) -> datetime:
    """Convert a timestamp to UTC, in whole seconds."""
    return datetime.fromtimestamp(int(at), UTC)


def entry_id(incident: Incident, region: str) -> str:
    """Return the public id of an incident."""
    return _public_id(region, incident.id)


def awaited(impacts: Sequence[Impact]) -> Sequence[Impact]:
    """Return the impacts that must end for an incident to be over. An impact is its effect on one service or part.

    An outage that an operator has excluded from the uptime still counts, or the exclusion would mail out "Resolved".
    """
    outages = [impact for impact in impacts if impact.is_outage and (impact.unplanned or impact.has_exclusion)]
    return outages or impacts


def incident_entry(incident: Incident, impacts: Sequence[Impact], page: str, region: str) -> public.Incident | None:
    """Return the entry for an incident's ``impacts`` on a page; None if it has no outage and no update."""
    failures = [(failure, str(impact.about)) for impact in impacts if impact.is_outage for failure in impact.unplanned]
    failures.sort(key=lambda pair: -pair[0].start)
    updates = [update for update in incident.public_updates if is_on_page(update, page)]
    if not failures and not updates:
        return None
    shown = [impact for impact in impacts if impact.is_outage and impact.unplanned] or impacts
    changes = update_times(incident, page)
    changes += [at for failure, _ in failures for at in (failure.start, failure.end) if at < inf]
    # A page that shows only parts avoids the incident's own times, which may be those of another tenant's outage.
    shows_whole_service = any(isinstance(impact.about, WholeService) for impact in shown)
    if shows_whole_service:
        changes += [entry.at for entry in incident.timeline if entry.event not in _NOT_FOR_EVERY_PAGE]
    elif not failures and incident.closed_at:
        changes.append(incident.closed_at)  # nothing else tells a reader of the feed that it is over

    if failures:
        started_at = min(failure.start for failure, _ in failures)
    elif shows_whole_service:
        started_at = incident.episodes[0].first_failure_at
    else:
        started_at = updates[0].at
    return public.Incident(
        id=entry_id(incident, region),
        state=_state(awaited(impacts)),
        services=tuple(str(impact.about) for impact in shown),
        started_at=moment(started_at),
        updated_at=moment(max(changes)),
        outages=tuple(_outage(*pair) for pair in failures),
        updates=tuple(public.Update(at=moment(entry.at), text=entry.note or "") for entry in reversed(updates)),
    )


def _state(impacts: Sequence[Impact]) -> public.IncidentState:
    """Return an incident's public state. It is "closed" instead of "resolved" if no recovery was seen."""
    if any(impact.is_open for impact in impacts):
        return "ongoing"
    return "closed" if any(impact.is_unconfirmed for impact in impacts) else "resolved"


def _outage(failure: ImpactTime, service: str) -> public.Outage:
    start, end, downtime = failure
    return public.Outage(
        service=service,
        started_at=moment(start),
        ended_at=None if end == inf else moment(end),
        duration_seconds=None if end == inf else end - start,
        downtime_seconds=downtime,
    )


def notice_entry(notice: Notice, services: Sequence[str], region: str) -> public.Notice:
    """Return the entry for a notice, which names only these of its services."""
    return public.Notice(
        id=_public_id(region, notice.id),
        services=tuple(services),
        text=notice.text,
        posted_at=moment(notice.posted_at),
        ended_at=None if notice.ended_at is None else moment(notice.ended_at),
    )


def maintenance_entry(window: MaintenanceWindow, services: Sequence[str], at: float, region: str) -> public.Maintenance:
    """Return the entry for a window at the time ``at``."""
    state: public.MaintenanceState
    # Cancelling a window sets its end to the time of the cancellation.
    if window.end <= window.start:
        state, changed_at = "cancelled", window.end
    elif at >= window.end:
        state, changed_at = "completed", window.end
    elif at >= window.start:
        state, changed_at = "in_progress", window.start
    else:
        state, changed_at = "scheduled", window.announced_at
    return public.Maintenance(
        id=_public_id(region, window.mute.id, window.number, int(window.start)),
        state=state,
        services=tuple(services),
        starts_at=moment(window.start),
        ends_at=moment(window.planned_end if state == "cancelled" else window.end),
        repeat=window.mute.repeat,
        message=window.mute.public_message,
        announced_at=moment(window.announced_at),
        updated_at=moment(max(changed_at, window.announced_at)),
    )
