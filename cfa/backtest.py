"""Replay recorded probe results under another alerting policy to find its pages, delays and misses (pure).

A :class:`Backtest` runs the real evaluator (:class:`cfa.engine.evaluator.Evaluator`) over recorded entries of the
collector's feed, using their timestamps as its clock. The recorded incidents are the best available ground truth, so
the pages that the policy would have sent are compared with them. The caller also replays the current policy, to show
both results side by side.
"""

from collections.abc import Iterable, Sequence
from typing import Literal

import msgspec

from cfa.config import CfaConfig
from cfa.config.policy import BLIND_SECONDS
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import Incident, IncidentEvent
from fivenines_core.wire.series import FeedEntry

WARM_SECONDS = 1800.0
"""Warm-up before the replayed span, in which the evaluator learns its baselines. Its pages are not counted."""
TICK_SECONDS = 1.0
OVERLAP_SECONDS = 60.0
"""A page belongs to an incident when it came from one minute before its first failure to one minute after its end."""

Verdict = Literal["paged", "missed", "no_page_needed"]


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

    Delays are in seconds from the first failure. None means that nobody was, or would have been, paged.
    """

    incident: str
    scope: dict[str, str]
    first_failure_at: float
    severity: str
    verdict: Verdict
    recorded_delay_seconds: float | None
    delay_seconds: float | None
    pages: int


class BacktestResult(msgspec.Struct, frozen=True, kw_only=True):
    """One policy's pages compared with the recorded incidents. ``false_pages`` overlap no recorded incident.

    ``entries`` is the number of feed entries replayed, and ``judged_seconds`` the time that they span, with the
    warm-up.
    """

    policy: str
    pages: tuple[BacktestPage, ...]
    incidents: tuple[IncidentComparison, ...]
    false_pages: tuple[BacktestPage, ...]
    entries: int
    judged_seconds: float

    @property
    def missed(self) -> tuple[IncidentComparison, ...]:
        """The recorded incidents that paged someone but would not have under this policy."""
        return tuple(incident for incident in self.incidents if incident.verdict == "missed")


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
        self._closed_at: dict[str, float] = {}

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
            if event.event == "closed":
                self._closed_at[event.incident.id] = event.at
            if event.event == "paged" and self._since <= event.at < self._until:
                self._pages.append(_build_page(event))

    def result(self, recorded: Sequence[Incident]) -> BacktestResult:
        """Compare the pages so far with the recorded incidents."""
        pages = tuple(
            msgspec.structs.replace(page, ended_at=self._closed_at.get(page.incident)) for page in self._pages
        )
        seconds = max(0.0, self._at - (self._first_entry_at or 0.0)) if self._entries else 0.0
        in_span = [incident for incident in recorded if overlaps(incident, self._since, self._until)]
        return BacktestResult(
            policy=self.name,
            pages=pages,
            incidents=tuple(
                _compare_incident(incident, pages)
                for incident in sorted(in_span, key=lambda incident: incident.first_failure_at)
            ),
            false_pages=tuple(page for page in pages if not any(_belongs_to(page, incident) for incident in in_span)),
            entries=self._entries,
            judged_seconds=seconds,
        )


def overlaps(incident: Incident, since: float, until: float) -> bool:
    """Return whether a recorded incident was ongoing at any time in ``[since, until)``."""
    return incident.first_failure_at < until and (incident.closed_at is None or incident.closed_at >= since)


def _build_page(event: IncidentEvent) -> BacktestPage:
    incident = event.incident
    return BacktestPage(
        incident=incident.id,
        at=event.at,
        scope=incident.scope,
        side=incident.side,
        first_failure_at=incident.first_failure_at,
    )


def _belongs_to(page: BacktestPage, incident: Incident) -> bool:
    end = float("inf") if incident.closed_at is None else incident.closed_at + OVERLAP_SECONDS
    return incident.first_failure_at - OVERLAP_SECONDS <= page.at <= end


def _compare_incident(incident: Incident, pages: Sequence[BacktestPage]) -> IncidentComparison:
    """Compare a recorded incident with the earliest page that belongs to it, preferring pages of the same scope."""
    matching = sorted((p for p in pages if _belongs_to(p, incident)), key=lambda p: (p.scope != incident.scope, p.at))
    was_paged = incident.paged_at is not None
    verdict: Verdict = "paged" if matching else "missed" if was_paged else "no_page_needed"
    return IncidentComparison(
        incident=incident.id,
        scope=incident.scope,
        first_failure_at=incident.first_failure_at,
        severity=incident.severity,
        verdict=verdict,
        recorded_delay_seconds=None if incident.paged_at is None else incident.paged_at - incident.first_failure_at,
        delay_seconds=matching[0].at - incident.first_failure_at if matching else None,
        pages=len(matching),
    )
