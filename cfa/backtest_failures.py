"""Find the failures that paged in a recorded incident, each of which a backtest must page for too (pure).

One incident may hold several: it can reopen, several services can share it, and one service can have several faults,
such as those of two tenants. A policy that pages for only one of them has lost a page.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import inf

from cfa.incidents.alert_status import WHOLE_INCIDENT
from cfa.incidents.incident import Incident, Outage, outages_in
from fivenines_core.wire.incident import AffectedService, Episode

OVERLAP_SECONDS = 60.0
"""A page still counts for a failure if it comes this long before its start, or this long after its end."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PagedFailure:
    """A failure that paged at ``paged_at``. Any page about ``service`` from ``since`` to ``until`` counts for it.

    ``service`` is ``WHOLE_INCIDENT`` if the incident does not list services, as in one about tables.
    """

    service: str
    since: float
    until: float
    paged_at: float

    def is_paged_by(self, service: str, at: float) -> bool:
        """Return whether a page about ``service`` at the time ``at`` counts for this failure."""
        return service == self.service and self.since <= at <= self.until


def outages_by_service(incidents: Iterable[Incident]) -> dict[str, list[Outage]]:
    """Return the start and end of each failure of each service, whether it paged or not."""
    outages: dict[str, list[Outage]] = defaultdict(list)
    for incident in incidents:
        for episode in incident.episodes:
            for affected in episode.affected:
                faults = [(fault.since, fault.until) for fault in episode.faults if fault.service == affected.service]
                outages[affected.service] += faults or outages_in(episode, affected.service)
    return outages


def first_paged_at(incident: Incident, episode: Episode | Incident) -> float | None:
    """Return the time of an episode's first page, or None if it had none. Its ``paged_at`` is that of the latest."""
    if episode.paged_at is None:
        return None
    times = [entry.at for entry in incident.timeline if entry.event == "paged"]
    return min((at for at in times if episode.opened_at <= at <= episode.paged_at), default=episode.paged_at)


def paged_failures(
    incident: Incident, replayed_pages: Sequence[tuple[str, float]], outages: Mapping[str, Sequence[Outage]]
) -> list[PagedFailure]:
    """Return the failures that paged, oldest episode first.

    ``replayed_pages`` has the service and the time of each page about the incident, in a replay of the current policy.
    ``outages`` is :func:`outages_by_service` of all recorded incidents.
    """
    failures = []
    for episode in incident.episodes:
        paged_at = first_paged_at(incident, episode)
        if paged_at is None:
            continue
        if not episode.affected:
            failure = _failure(WHOLE_INCIDENT, episode.first_failure_at, episode.closed_at, paged_at)
            failures.append(_with_overlap(failure, incident.outages()))
        for affected in episode.affected:
            # The timeline does not say which service a page was for, and has no page for one that joined later.
            if len(episode.affected) == 1:
                times = [entry.at for entry in incident.timeline if entry.event == "paged"]
            else:
                times = [at for service, at in replayed_pages if service == affected.service]
            page_times = [at for at in times if episode.first_failure_at <= at <= (episode.closed_at or inf)]
            for failure in _failures_of_service(episode, affected, page_times):
                failures.append(_with_overlap(failure, outages[affected.service]))
    return failures


def _failures_of_service(
    episode: Episode | Incident, affected: AffectedService, page_times: Sequence[float]
) -> list[PagedFailure]:
    """Return those of a service's failures in an episode that paged."""
    service = affected.service
    faults = [fault for fault in episode.faults if fault.service == service]
    failures = []
    for at in page_times:
        # A page is about the fault that was found last before it.
        if known := [fault for fault in faults if fault.found_at <= at]:
            fault = max(known, key=lambda fault: fault.found_at)
            failures.append(_failure(service, fault.since, fault.until, at))
    if failures:
        return failures

    # No page belongs to a known fault, so all of the service's time in the episode is taken as one failure. Even
    # without ``page_times`` it has paged if it ``was_due``, that is, down for its ``page_after``. The exception is a
    # return, which pages only if it lasts, unless the service has ``earlier`` failures in the episode too.
    is_short_return = affected.returns is not None and not affected.returns.lasting and not affected.earlier
    if not page_times and (not affected.was_due or is_short_return):
        return []
    since = min((start for start, _ in outages_in(episode, service)), default=episode.first_failure_at)
    # If the time of its page is unknown, its start is assumed, so that the page is never taken to be after the span.
    return [_failure(service, since, affected.until or episode.closed_at, min(page_times, default=since))]


def _failure(service: str, since: float, ended_at: float | None, paged_at: float) -> PagedFailure:
    # Counts that arrive late can page after the failure has ended.
    return PagedFailure(service=service, since=since, until=max(ended_at or inf, paged_at), paged_at=paged_at)


def _with_overlap(failure: PagedFailure, outages: Sequence[Outage]) -> PagedFailure:
    """Widen a failure by ``OVERLAP_SECONDS``, but not into its service's other outages, whose pages are their own."""
    since, until = failure.since - OVERLAP_SECONDS, failure.until + OVERLAP_SECONDS
    for start, end in outages:
        # An outage with the same start is this failure itself.
        if start < failure.since:
            since = max(since, end or inf)
        elif start > failure.since:
            until = min(until, start)
    # An outage that overlaps the failure must not make it narrower than it was.
    return replace(failure, since=min(since, failure.since), until=max(until, failure.until))
