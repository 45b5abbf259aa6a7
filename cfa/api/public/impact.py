"""Split a service's entry in an incident into planned work and unplanned failure (pure).

A service's ``timeline`` is the record of its downtime. A ``Span`` is a start and an end, which is ``inf`` while it
lasts. Planned times are rounded outwards to whole seconds (``// 1`` and ``ceil``), as the record rounds its times too.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import pairwise
from math import ceil, inf
from typing import NamedTuple

from cfa.incidents.followers import MAX_LAG_SECONDS
from cfa.incidents.incident import Incident, outages_in
from cfa.incidents.maintenance import MaintenanceWindow
from cfa.incidents.mute_reasons import mutes_in_note
from cfa.incidents.silence import ExpandScope
from cfa.services.open_incidents import is_note
from cfa.uptime.calculator import DOWN_SHARE
from cfa.uptime.pauses import Pauses
from cfa.uptime.rows import DowntimeRow
from cfa.uptime.timeline import Timeline
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, clip, insert, intersect, subtract, union
from fivenines_core.wire.incident import UNCONFIRMED_ENDS
from fivenines_core.wire.part import ServiceOrPart, WholeService
from fivenines_core.wire.scope import Scope

MAX_GAP_SECONDS = 9.0
"""Failures this close together are listed as one outage."""
ROUNDING_SECONDS = 1.0
"""The record rounds its times, so it can reach this far beyond its incident."""
TRAFFIC_MARGIN_SECONDS = LATE_SECONDS
"""An incident begins and ends in the middle of a count of requests, whereas its downtime has the whole count."""


class ImpactTime(NamedTuple):
    """A time in which a service failed. Its end is infinite while it lasts, and its downtime None without a record."""

    start: float
    end: float
    downtime_seconds: float | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Impact:
    """The effect of one incident on one service or part.

    ``unplanned`` holds the times in which the service failed outside of maintenance. ``is_outage`` is false if the
    failure was too small to page. ``is_open`` is true until the service has recovered, in maintenance or not.
    ``is_planned`` is true if it fails now within maintenance, and ``is_of_traffic`` if real requests show it.
    ``has_open_alert`` is true until its recovery has lasted, and ``is_unconfirmed`` if it ended with no recovery.
    ``is_limited_to_parts`` is true if a service has at no time failed as a whole.
    ``has_exclusion`` is true if ``unplanned`` lacks some downtime because an operator has excluded it.
    """

    about: ServiceOrPart
    is_outage: bool
    is_open: bool
    has_open_alert: bool
    is_unconfirmed: bool
    is_limited_to_parts: bool = False
    is_planned: bool = False
    is_of_traffic: bool = False
    has_exclusion: bool = False
    unplanned: Sequence[ImpactTime] = ()

    @property
    def is_ongoing(self) -> bool:
        """True if the service fails now, and no maintenance explains it."""
        return any(failure.end == inf for failure in self.unplanned)


def affects_customers(incident: Incident) -> bool:
    """Return whether requests failed or were slow. Blips, certificates and a minority of locations do not count."""
    is_real = incident.severity != "watch" and not incident.is_retracted and not is_note(incident)
    return is_real and bool(incident.operations or incident.evidence.failures)


def has_open_alert(incident: Incident, service: str) -> bool:
    """Return whether a service's alert in an incident has yet to end."""
    affected = incident.affected_service(service)
    return incident.state == "open" and (affected is None or affected.state != "recovered")


def ended_unconfirmed(incident: Incident, service: str) -> bool:
    """Return whether a service's alert has ended although nothing shows a recovery."""
    affected = incident.affected_service(service)
    own_reason = affected.end_reason if affected else None
    return (own_reason or incident.closed_reason) in UNCONFIRMED_ENDS


def impact_without_outage(incident: Incident, about: ServiceOrPart, *, is_open: bool) -> Impact:
    """Return the impact on a service or part that had no outage, but may have got an update about the incident."""
    return Impact(
        about=about,
        is_outage=False,
        is_open=is_open,
        has_open_alert=has_open_alert(incident, about.service),
        is_unconfirmed=ended_unconfirmed(incident, about.service),
    )


def impact_of(
    incident: Incident,
    timeline: Timeline,
    windows: Iterable[MaintenanceWindow],
    expand_scope: ExpandScope,
    at: float,
    *,
    recovered_at: float | None = None,
    followed: Iterable[Span] = (),
    known_failures: Sequence[Span] | None = None,
) -> Impact:
    """Return an incident's effect on the timeline's service. ``windows`` are those that have started.

    ``recovered_at`` is set if the whole incident, such as a job's, has recovered and stays open in case it flaps.
    ``followed`` are the times that windows on needed services explain.
    ``known_failures`` is given if requests had stopped during the incident. Only these times of it are then an outage.
    """
    service = timeline.service
    affected = incident.affected_service(service)
    if affected:
        recovered_at = affected.recovered_at
    # An outage has no end while its incident waits to see whether a recovery lasts. The status page does not wait.
    latest_end = recovered_at or inf
    outages = [(start, latest_end if end is None else end) for start, end in incident.outages(service)]
    is_open = bool(outages) and outages[-1][1] == inf
    has_only_stop_left = False  # true if nothing fails any more, and the alert is open only for missing requests
    if known_failures is not None:
        outages = intersect(outages, known_failures)
        has_only_stop_left = is_open and all(end < inf for _, end in outages)
    if not (outages and affects_customers(incident)) or incident.folded_into:
        return impact_without_outage(incident, WholeService(service), is_open=is_open)
    first_start, _ = outages[0]
    last_start, last_end = outages[-1]
    overlapping = [window for window in windows if window.start < last_end and first_start < window.end]
    planned = union([*planned_spans(incident, service, overlapping, expand_scope, at), *followed])
    is_of_traffic = bool(affected and affected.traffic)
    margin_seconds = TRAFFIC_MARGIN_SECONDS if is_of_traffic else ROUNDING_SECONDS
    unplanned: list[ImpactTime] = []
    rows: list[DowntimeRow] = []
    for outage, surroundings in zip(outages, _with_margins(outages, margin_seconds), strict=True):
        recorded = _recorded_rows(incident, outage, surroundings, timeline, at)
        unplanned += _failures(incident, outage, recorded, timeline, planned=planned, at=at)
        rows += recorded
    # ``was_due`` is false if this service was not down for long enough to page, although another one was.
    is_outage = incident.severity == "page" and (affected is None or affected.was_due)
    is_open = is_open and not has_only_stop_left
    is_planned = is_open and all(failure.end < inf for failure in unplanned)
    if unplanned and unplanned[-1].end < last_start:  # planned work does not reopen a disruption that was over
        is_open = False
    return Impact(
        about=WholeService(service),
        is_outage=is_outage,
        is_open=is_open,
        has_open_alert=has_open_alert(incident, service),
        is_unconfirmed=has_only_stop_left or ended_unconfirmed(incident, service),
        is_planned=is_planned,
        is_of_traffic=is_of_traffic,
        has_exclusion=any(row.excluded_downtime_seconds for row in rows),
        unplanned=unplanned,
    )


def planned_spans(
    incident: Incident, service: str, windows: Iterable[MaintenanceWindow], expand_scope: ExpandScope, at: float
) -> list[Span]:
    """Return the times in which these windows, which overlap an incident, explain a service's failure in it."""
    affected = incident.affected_service(service)
    planned = []  # each window that explains the failure, with the time until which it does
    for window in windows:
        # A window on the whole service explains any failure to its end. A narrower one, such as one on a single zone,
        # explains a failure only for as long as that stays within the window's scope.
        whole_service = expand_scope(Scope(service=service))
        failing = expand_scope({"service": service, **affected.scope} if affected else incident.scope)
        if window.mute.applies_to(incident.severity, incident.operations, whole_service):
            planned.append((window, window.end))
        elif window.mute.applies_to(incident.severity, incident.operations, failing) or _has_muted(window, incident):
            planned.append((window, _contained_until(window, incident, service)))
    if not planned:
        return []
    latest, _ = planned[-1]
    widened = (_widened(window, end, incident, service, is_latest=window is latest) for window, end in planned)
    # Planned time that has not ended by ``at`` is left open, like the failure that it explains.
    return union((start // 1, inf if until > at else ceil(until)) for start, until in widened)


def followed_spans(incident: Incident, service: str, window: MaintenanceWindow, down: Sequence[Span]) -> list[Span]:
    """Return the times of a service's failure that are explained by maintenance on a service that it needs.

    ``down`` holds the times within the ``window`` in which the needed service was down.
    """
    alert = next((alert for alert in incident.alerts if incident.service_of(alert) == service), None)
    outages = [(start, end or inf) for start, end in incident.outages(service)]
    in_window = [(start, end) for start, end in outages if start < window.end and window.start < end]
    # While the window still holds the service's page back, the failure is planned and has no end yet. If it has never
    # paged, it may have begun just before the window. Otherwise only its latest outage within the window is planned.
    if alert and in_window and window.mute.id in alert.muted_by:
        (first_start, _), (last_start, _) = in_window[0], in_window[-1]
        is_planned_throughout = not alert.pages and window.start - MAX_LAG_SECONDS <= first_start
        planned_from = first_start if is_planned_throughout else max(window.start, last_start)
        return [(planned_from // 1, inf)]
    # Whatever has paged while the needed service was still down is not explained by it.
    paged_at = min((entry.at for entry in incident.timeline if entry.event == "paged"), default=inf)
    return [(start, end) for start, end in down if clip(in_window, start, end) and end <= paged_at]


def _with_margins(outages: Sequence[Span], margin_seconds: float) -> list[Span]:
    """Return the time in which the record of each of an incident's outages can lie. No two of these overlap."""
    midpoints = [(earlier_end + later_start) / 2 for (_, earlier_end), (later_start, _) in pairwise(outages)]
    limits = pairwise([-inf, *midpoints, inf])
    return [
        (max(earliest, start - margin_seconds), min(latest, end + margin_seconds))
        for (start, end), (earliest, latest) in zip(outages, limits, strict=True)
    ]


def _failures(
    incident: Incident,
    outage: Span,
    rows: Sequence[DowntimeRow],
    timeline: Timeline,
    *,
    planned: Sequence[Span],
    at: float,
) -> list[ImpactTime]:
    """Return the unplanned failures in one of an incident's outages: as recorded in ``rows``, or else by its times."""
    unplanned = subtract([outage], planned)
    if not rows:
        # The ledger's counts may be late or out of reach, and the incident must show all the same.
        # The pauses between the times in which the service was watched are not known to be downtime.
        pauses = [(end, start) for (_, end), (start, _) in pairwise(timeline.watched)] if incident.affected else []
        return [ImpactTime(*span) for span in subtract(unplanned, pauses)]
    spans = subtract(failed_times(rows, timeline), planned)
    # The record reaches only to the latest result. If the outage goes on, leave its last failure open.
    if unplanned and unplanned[-1][1] == inf:
        recorded_in_last = clip(spans, *unplanned[-1])
        ongoing_since, _ = recorded_in_last[-1] if recorded_in_last else unplanned[-1]
        insert(spans, ongoing_since, inf)
    return [ImpactTime(since, until, outage_seconds(timeline, since, min(until, at + 1))) for since, until in spans]


def _recorded_rows(
    incident: Incident, outage: Span, surroundings: Span, timeline: Timeline, at: float
) -> list[DowntimeRow]:
    """Return the record of one of an incident's outages, which lies within ``surroundings``."""
    earliest, latest = surroundings
    rows = _rows_of(incident, surroundings, timeline, at)
    outlasts_margin = any(row.is_ongoing or row.ended_at >= latest for row in rows)
    if not outlasts_margin:
        return rows
    # A muted tenant may share the record, and go on failing after the incident has ended. The margin would then add
    # that tenant's downtime, so the record is cut at the outage's own end.
    _, ended_at = outage
    return _rows_of(incident, (earliest, min(latest, ended_at + ROUNDING_SECONDS)), timeline, at)


def _rows_of(incident: Incident, span: Span, timeline: Timeline, at: float) -> list[DowntimeRow]:
    start, end = span
    rows = timeline.outage_rows(start, min(end, at + ROUNDING_SECONDS))
    return [row for row in rows if row.incident == incident.id]


def failed_times(outages: Iterable[DowntimeRow], timeline: Timeline) -> list[Span]:
    """Return the times in which some outages have downtime that counts."""
    pauses = Pauses(timeline.evidence)
    times: list[Span] = []
    for outage in outages:
        if not outage.downtime_seconds:
            continue  # any downtime in its time is another outage's
        own = union(stretch.span for stretch in timeline.outage_stretches(outage.began_at, outage.ended_at))
        # A quiet tenant notices a partial outage only now and then, which must not make a list of short outages.
        if "checks" not in outage.seen_by and not outage.excluded_downtime_seconds:
            own = pauses.bridged(own)
        for span in intersect(own, timeline.watched):
            insert(times, *span, MAX_GAP_SECONDS)
    return times


def was_down(outage: DowntimeRow, seconds: float) -> bool:
    """Return whether an outage that no check saw failed at least half of the requests, and cost ``seconds`` or more."""
    if not outage.seen_by or "checks" in outage.seen_by:
        return False
    return outage.downtime_seconds >= max(seconds, DOWN_SHARE * (outage.ended_at - outage.began_at))


def outage_seconds(timeline: Timeline, start: float, end: float) -> float | None:
    """Return the downtime of the outages in a time, or None if it was not watched."""
    if not clip(timeline.watched, start, end):
        return None
    return round(sum((stretch.seconds for stretch in timeline.outage_stretches(start, end)), 0.0), 3)


def _has_muted(window: MaintenanceWindow, incident: Incident) -> bool:
    """Return whether the window covered the incident at some time; the incident's scope may have changed since."""
    return any(
        entry.event == "muted" and window.contains(entry.at) and window.mute.id in mutes_in_note(entry.note)
        for entry in incident.timeline
    )


def _contained_until(window: MaintenanceWindow, incident: Incident, service: str) -> float:
    """Return the time at which a failure spread beyond a window for a part of the service, or else the window's end."""
    own = (entry for entry in incident.timeline if entry.is_about([service]))
    escapes = (entry.at for entry in own if entry.event in ("paged", "unmuted"))
    return min(filter(window.contains, escapes), default=window.end)


def _widened(window: MaintenanceWindow, end: float, incident: Incident, service: str, *, is_latest: bool) -> Span:
    """Return the planned part of a failure, including the edges that are no disruption of their own.

    A failure just before the window is a blip if the incident opened only within it. And an outage outlasts the window
    only if a probe has failed after it, not because the first successful probe came later.

    If the outage has not outlasted the window, all the rest of it is planned, and the result ends at ``inf``.
    ``end`` is the time until which the window explains the failure: its own end, or when the failure spread beyond it.
    ``is_latest`` says whether this is the last of the windows that explain the failure.
    """
    start = window.start
    for episode in incident.episodes:
        if window.start <= episode.opened_at < end:
            start = min([start, *(failed_at for failed_at, _ in outages_in(episode, service))])
    if incident.state == "open":
        # Triage keeps an incident muted until the first failure after the window.
        is_still_muted = is_latest and end == window.end and window.mute.id in incident.muted_by
        has_outlasted = not is_still_muted
    else:
        has_outlasted = incident.recovery is None or incident.recovery.last_failure_at >= end
    return start, end if has_outlasted else inf
