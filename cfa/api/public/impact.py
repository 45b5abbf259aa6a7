"""Split a service's part in an incident into planned work and unplanned failure (pure)."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from math import inf

from cfa.config.policy import BLIND_SECONDS
from cfa.incidents.incident import Incident, outages_in
from cfa.incidents.maintenance import Window

Span = tuple[float, float]
"""A start and an end, which is infinite while the span lasts."""
MIN_PAUSE_SECONDS = 3_600.0
"""As in reports, an outage is taken to have continued through a shorter pause, such as a reboot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Impact:
    """The effect of one incident on one service.

    ``unplanned`` holds the times in which the service failed outside of maintenance. ``is_outage`` is false if the
    failure was too small to page. ``is_open`` is true until the service has recovered, in maintenance or not.
    ``is_planned`` is true if it fails now within maintenance.
    """

    service: str
    is_outage: bool
    is_open: bool
    is_planned: bool = False
    unplanned: Sequence[Span] = ()

    @property
    def is_ongoing(self) -> bool:
        """True if the service fails now, and no maintenance explains it."""
        return any(end == inf for _, end in self.unplanned)


def affects_customers(incident: Incident) -> bool:
    """Return whether requests failed or were slow, unlike with an expiring certificate. Blips do not count."""
    is_real = incident.severity != "watch" and not incident.is_retracted
    return is_real and bool(incident.operations or incident.evidence.failures)


def is_pause(incident: Incident) -> bool:
    """Return whether an incident records that no canary reported."""
    return incident.finding == "monitoring_blind"


def pauses_in(incidents: Iterable[Incident]) -> list[Span]:
    """Return the long times, now over, in which nothing was probed. They are unknown, and so no part of an outage."""
    spans = (span for incident in incidents if is_pause(incident) for span in incident.outages())
    return [(start, end) for start, end in spans if end is not None and end - start >= MIN_PAUSE_SECONDS]


def impact_of(
    incident: Incident,
    service: str,
    windows: Iterable[Window],
    expand_scope: Callable[[Mapping[str, str]], Mapping[str, str]],
    at: float,
    *,
    pauses: Iterable[Span] = (),
) -> Impact:
    """Return an incident's effect on a service.

    ``windows`` are those that have started and may concern the service. ``pauses`` come from :func:`pauses_in`.
    """
    part = next((part for part in incident.affected if part.service == service), None)
    outages = [(start, inf if end is None else end) for start, end in incident.outages(service)]
    is_open = bool(outages) and outages[-1][1] == inf
    if not (outages and affects_customers(incident)) or incident.folded_into:
        return Impact(service=service, is_outage=False, is_open=is_open)
    planned = []
    for window in windows:
        if window.start >= outages[-1][1] or window.end <= outages[0][0]:
            continue
        whole_service = expand_scope({"service": service})
        failing = expand_scope({"service": service, **part.scope} if part else incident.scope)
        if window.mute.applies_to(incident.severity, incident.operations, whole_service):
            planned.append((window, window.end))
        elif window.mute.applies_to(incident.severity, incident.operations, failing) or _has_muted(window, incident):
            planned.append((window, _contained_until(window, incident)))
    unplanned = _while_probed(outages, incident, pauses)
    for window, end in planned:
        start, until = _widened(window, end, incident, service, is_latest=window is planned[-1][0])
        unplanned = _without(unplanned, (start, inf if until > at else until))
    is_outage = incident.severity == "page" and (part is None or part.was_due)
    is_planned = is_open and all(end < inf for _, end in unplanned)
    return Impact(service=service, is_outage=is_outage, is_open=is_open, is_planned=is_planned, unplanned=unplanned)


def _while_probed(outages: list[Span], incident: Incident, pauses: Iterable[Span]) -> list[Span]:
    """Cut the pauses out of a failure of checks. It goes on after a pause only if a probe has failed since."""
    for start, end in pauses if incident.affected else ():
        is_over = incident.recovery is not None and incident.recovery.last_failure_at <= start + BLIND_SECONDS
        outages = _without(outages, (start, inf if is_over else end))
    return outages


def _has_muted(window: Window, incident: Incident) -> bool:
    """Return whether the window covered the incident at some time; the incident's scope may have changed since."""
    return any(
        entry.event == "muted" and window.contains(entry.at) and window.mute.id in (entry.note or "").split(", ")
        for entry in incident.timeline
    )


def _contained_until(window: Window, incident: Incident) -> float:
    """Return the time at which a failure spread beyond a window for a part of the service, or else the window's end."""
    escapes = (entry.at for entry in incident.timeline if entry.event in ("paged", "unmuted"))
    return min(filter(window.contains, escapes), default=window.end)


def _widened(window: Window, end: float, incident: Incident, service: str, *, is_latest: bool) -> Span:
    """Return the planned part of a failure, including the edges that are no disruption of their own.

    A failure just before the window is a blip if the incident opened only within it. And an outage outlasts the window
    only if a probe has failed after it, not because the first successful probe came later.
    """
    start = window.start
    for episode in incident.episodes:
        if window.start <= episode.opened_at < end:
            start = min([start, *(failed_at for failed_at, _ in outages_in(episode, service))])
    if incident.state == "open":
        # Triage keeps an incident muted until the first failure after the window.
        has_outlasted = not (is_latest and end == window.end and window.mute.id in incident.muted_by)
    else:
        has_outlasted = incident.recovery is None or incident.recovery.last_failure_at >= end
    return start, end if has_outlasted else inf


def _without(spans: Iterable[Span], planned: Span) -> list[Span]:
    remaining = []
    for start, end in spans:
        if start < planned[0]:
            remaining.append((start, min(end, planned[0])))
        if end > planned[1]:
            remaining.append((max(start, planned[1]), end))
    return remaining
