"""Replay recorded probe results under another alerting policy to find its pages, delays and misses (pure).

A :class:`Backtest` runs the real evaluator (:class:`cfa.engine.evaluator.Evaluator`) over recorded entries of the
collector's feed, using their timestamps as its clock. The recorded incidents are the best available ground truth, so
the pages that the policy would have sent are compared with them. The caller also replays the current policy, to show
both results side by side.

A page counts only for the service that it is about. That of a needed service does not stand for its follower's, because
the two may go to different people.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from math import inf
from typing import Literal, NamedTuple

import msgspec

from cfa.backtest_failures import OVERLAP_SECONDS, PagedFailure, first_paged_at, outages_by_service, paged_failures
from cfa.config import CfaConfig
from cfa.config.policy import BLIND_SECONDS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.alert_status import WHOLE_INCIDENT
from cfa.incidents.incident import Incident, IncidentEvent, alerts_of
from cfa.incidents.source import DetectorKind
from fivenines_core.wire.series import FeedEntry
lazy from cfa.engine.dynamodb_wiring import is_from_bulk_counters

WARM_SECONDS = 1800.0
"""Warm-up before the replayed span, in which the evaluator learns its baselines. Its pages are not counted."""
TICK_SECONDS = 1.0

Verdict = Literal["paged", "missed", "no_page_needed"]
LeftOutReason = Literal["job", "test_page", "fivenines_itself", "bulk_counters", "burn_rate"]


class BacktestPage(msgspec.Struct, frozen=True, kw_only=True):
    """A page that would have been sent at time ``at``.

    ``side`` says who saw the failure: ``client``, ``server`` or ``both``. ``ended_at`` is None if the incident was
    still open when the replay ended.
    """

    incident: str
    at: float
    scope: dict[str, str]
    side: str
    first_failure_at: float
    ended_at: float | None = None


class IncidentComparison(msgspec.Struct, frozen=True, kw_only=True):
    """The outcome of a policy for one recorded incident.

    Delays are in seconds from the first failure to the first page. None means that nobody was, or would have been,
    paged. An incident of several services is missed if the page of any of them is. ``missed_services`` names those.
    """

    incident: str
    scope: dict[str, str]
    first_failure_at: float
    severity: str
    verdict: Verdict
    missed_services: tuple[str, ...]
    recorded_delay_seconds: float | None
    delay_seconds: float | None
    pages: int


class LeftOut(msgspec.Struct, frozen=True, kw_only=True):
    """A recorded incident that paged, and that cannot be replayed because its evidence is not in the feed."""

    incident: str
    reason: LeftOutReason


class BacktestResult(msgspec.Struct, frozen=True, kw_only=True):
    """One policy's pages compared with the recorded incidents. ``false_pages`` belong to none of them.

    ``entries`` is the number of feed entries replayed, and ``judged_seconds`` the time that they span, with the
    warm-up.
    """

    policy: str
    pages: tuple[BacktestPage, ...]
    incidents: tuple[IncidentComparison, ...]
    false_pages: tuple[BacktestPage, ...]
    left_out: tuple[LeftOut, ...]
    entries: int
    judged_seconds: float

    @property
    def missed(self) -> tuple[IncidentComparison, ...]:
        """The recorded incidents that paged someone but would not have under this policy."""
        return tuple(incident for incident in self.incidents if incident.verdict == "missed")


class _AlertPage(NamedTuple):
    """A page that one alert of a replayed incident called for. ``service`` may be ``WHOLE_INCIDENT``."""

    incident: Incident
    service: str
    at: float


class Backtest:
    """A replay of one policy over one time span. Feed entries must be passed in order."""

    def __init__(self, name: str, config: CfaConfig, *, since: float, until: float) -> None:
        self.name = name
        self._evaluator = Evaluator(config)
        self._since, self._until = since, until
        self._first_entry_at: float | None = None
        self._at = 0.0
        self._entries = 0
        self._pages: list[BacktestPage] = []
        self._alert_pages: list[_AlertPage] = []
        """These include the warm-up's, because an incident of the span may have paged before it."""
        self._page_counts: Counter[tuple[str, str]] = Counter()
        """The number of pages so far, by the incident's id and the alert's service."""
        self._incidents: dict[str, Incident] = {}
        """The latest version of each replayed incident, by its id."""

    def ingest(self, entry: FeedEntry) -> None:
        """Evaluate the next entry, after ticking through any idle seconds before it as the engine would."""
        if self._first_entry_at is None:
            self._first_entry_at = entry.received_at
        else:
            self._tick_until(entry.received_at)
        self._at = max(self._at, entry.received_at)
        self._entries += 1
        self._record_events(self._evaluator.step(entry))

    def _tick_until(self, until: float) -> None:
        """Advance the clock through a gap in the feed. Stop once the data counts as stale: nothing changes then."""
        at = self._at + TICK_SECONDS
        last = min(until, self._at + BLIND_SECONDS + 2 * TICK_SECONDS)
        while at < last:
            self._record_events(self._evaluator.tick(at))
            at += TICK_SECONDS

    def _record_events(self, events: Iterable[IncidentEvent]) -> None:
        for event in events:
            incident = event.incident
            self._incidents[incident.id] = incident
            if event.event == "paged" and self._since <= event.at < self._until:
                self._pages.append(_build_page(event))
            # A service that joins an incident causes no "paged" event, although it pages its own team.
            for alert in alerts_of(incident):
                if alert.pages > self._page_counts[incident.id, alert.service]:
                    self._page_counts[incident.id, alert.service] = alert.pages
                    self._alert_pages.append(_AlertPage(incident, alert.service, event.at))

    def result(self, recorded: Sequence[Incident], current: Backtest | None = None) -> BacktestResult:
        """Compare the pages so far with the recorded incidents.

        ``current`` is the replay of the current policy, if this one is of another. It tells which failures paged in an
        incident of several services, whose timeline does not say so.
        """
        outages = outages_by_service(recorded)
        comparisons = []
        left_out = []
        pages_with_incident: set[tuple[str, float]] = set()
        for incident in sorted(recorded, key=lambda incident: incident.first_failure_at):
            if not overlaps(incident, self._since, self._until):
                continue
            if reason := _why_left_out(incident):
                if any(episode.paged_at is not None for episode in incident.episodes):
                    left_out.append(LeftOut(incident=incident.id, reason=reason))
                continue
            pages = self._pages_about(incident)
            pages_with_incident.update((page.incident.id, page.at) for page in pages)
            pages_of_current = [(page.service, page.at) for page in (current or self)._pages_about(incident)]
            failures = paged_failures(incident, pages_of_current, outages)
            comparisons.append(self._compare(incident, failures, pages))

        all_pages = tuple(
            msgspec.structs.replace(page, ended_at=self._incidents[page.incident].closed_at) for page in self._pages
        )
        seconds = max(0.0, self._at - (self._first_entry_at or 0.0)) if self._entries else 0.0
        return BacktestResult(
            policy=self.name,
            pages=all_pages,
            incidents=tuple(comparisons),
            false_pages=tuple(page for page in all_pages if (page.incident, page.at) not in pages_with_incident),
            left_out=tuple(left_out),
            entries=self._entries,
            judged_seconds=seconds,
        )

    def _pages_about(self, recorded: Incident) -> list[_AlertPage]:
        """Return the pages that are about what failed in a recorded incident, and that came at about its time."""
        since = recorded.episodes[0].first_failure_at - OVERLAP_SECONDS
        until = (recorded.closed_at or inf) + OVERLAP_SECONDS
        return [page for page in self._alert_pages if since <= page.at <= until and self._is_about(page, recorded)]

    def _is_about(self, page: _AlertPage, recorded: Incident) -> bool:
        if recorded.affected or page.incident.affected:  # incidents that list services are compared by service
            return any(each.service == page.service for episode in recorded.episodes for each in episode.affected)
        # An incident about tables may spread after its page, so its latest version counts too.
        versions = (page.incident, self._incidents[page.incident.id])
        return any(self._covers(version, recorded) for version in versions)

    def _covers(self, replayed: Incident, recorded: Incident) -> bool:
        """Return whether a replayed incident is of a recorded one's kind, encloses its scope, and shares a table."""
        if replayed.category != recorded.category:
            return False
        if not replayed.scope.items() <= self._evaluator.scopes.expand(recorded.scope).items():
            return False
        resources, recorded_resources = set(replayed.blast_radius.resources), set(recorded.blast_radius.resources)
        if resources and recorded_resources:
            return not resources.isdisjoint(recorded_resources)
        return True

    def _compare(
        self, recorded: Incident, failures: Sequence[PagedFailure], pages: Sequence[_AlertPage]
    ) -> IncidentComparison:
        """Compare a recorded incident with the pages about it. It is missed if any failure that paged has none."""
        missed = []
        for failure in failures:
            is_in_span = failure.paged_at < self._until and failure.until >= self._since
            if is_in_span and not any(failure.is_paged_by(page.service, page.at) for page in pages):
                missed.append(failure)
        if failures:
            # A page shortly before or after them may be about the service's previous or next outage.
            pages = [page for page in pages if any(each.is_paged_by(page.service, page.at) for each in failures)]
        # Services that page together get one page.
        page_times = {page.at for page in pages}
        verdict: Verdict = "no_page_needed"
        if missed:
            verdict = "missed"
        elif pages:
            verdict = "paged"
        # The times of a reopened incident are those of its latest episode. A page from before that episode began is
        # about an earlier one, and gives no delay. Otherwise a page may come a little before the recorded start.
        began_at = recorded.first_failure_at
        has_reopened = bool(recorded.earlier)
        earliest_at = began_at if has_reopened else began_at - OVERLAP_SECONDS
        delays = [at - began_at for at in page_times if at >= earliest_at]
        recorded_page_at = first_paged_at(recorded, recorded)
        return IncidentComparison(
            incident=recorded.id,
            scope=recorded.scope,
            first_failure_at=began_at,
            severity=recorded.severity,
            verdict=verdict,
            missed_services=tuple(sorted({failure.service for failure in missed} - {WHOLE_INCIDENT})),
            recorded_delay_seconds=None if recorded_page_at is None else recorded_page_at - began_at,
            delay_seconds=min(delays, default=None),
            pages=len(page_times),
        )


def overlaps(incident: Incident, since: float, until: float) -> bool:
    """Return whether a recorded incident began before ``until``, and was still open at ``since``."""
    return incident.episodes[0].first_failure_at < until and (incident.closed_at is None or incident.closed_at >= since)


def _why_left_out(incident: Incident) -> LeftOutReason | None:
    """Return why the feed cannot reproduce an incident, or None if it can."""
    if incident.is_test:
        return "test_page"
    if incident.source is DetectorKind.JOB:
        return "job"
    if incident.is_about_burn_rate:
        return "burn_rate"
    if incident.is_internal:
        return "fivenines_itself"
    if incident.source is DetectorKind.COUNTERS and is_from_bulk_counters(incident):
        return "bulk_counters"
    return None


def _build_page(event: IncidentEvent) -> BacktestPage:
    incident = event.incident
    return BacktestPage(
        incident=incident.id,
        at=event.at,
        scope=incident.scope,
        side=incident.side,
        first_failure_at=incident.first_failure_at,
    )
