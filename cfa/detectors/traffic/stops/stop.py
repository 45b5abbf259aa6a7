"""Follow a time without successes to its end, and describe it to the alerts (pure)."""

from collections.abc import Mapping
from math import inf

import msgspec

from cfa.detectors.traffic.failures.source import Sources
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import WHOLE, KnownOfService, Level, StopReport, TrafficFailure, TrafficSeries
from cfa.detectors.traffic.model.thresholds import BACK_SECONDS
from cfa.detectors.traffic.stops import expectation
from cfa.detectors.traffic.stops.shortfall import Shortfall
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_RECENT_RESULTS
from cfa.statistics.count_policy import TICK_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import FailedShare, FailingTraffic, StopKind, TrafficSource

STEP_SECONDS = 30.0
BACK_REQUESTS = 10
"""Requests are back once they have come for ``BACK_SECONDS``, and there are at least this many.

Their rate must be high enough in every step of ``STEP_SECONDS``.
"""


class Stop(msgspec.Struct, kw_only=True):
    """The successes of a service, or of some of its sources, are known to be missing from ``since`` to ``until``."""

    kind: StopKind = "stop"
    found_at: Timestamp
    since: Timestamp
    until: Timestamp
    usual_rate: float
    rates_to_end: dict[TrafficSource, float]
    """The sources that miss them, each with the good requests a second above which they are back."""
    usual_refusals: dict[TrafficSource, float] = {}
    """Their 4xx a second before it."""
    ignored_statuses: tuple[str, ...] = ()
    """The 4xx that it is not about. They are not among the ``usual_refusals``, and do not hold back its end."""
    other_sources: tuple[TrafficSource, ...] = ()
    """The sources that still count requests."""
    left_share: float = 0.0
    """The share of the usual requests that still arrived when it was found."""
    refusal: FailedShare | None = None
    """The commonest 4xx, with its share of the requests that arrive."""
    writers: tuple[str, ...] = ()
    """The writers that have crashed or are lost."""
    named_writers: tuple[str, ...] = ()
    """Those that a message names. For a plain stop, they are the servers that went down with it."""
    only_part: str | None = None
    part_label: str = ""
    pages: bool = False
    end_reason: str = ""

    @property
    def has_recovered(self) -> bool:
        """True if it has ended because requests are back."""
        return self.end_reason == RECOVERED

    @property
    def is_of_whole_service(self) -> bool:
        """False if only one part, or some writers, have lost their requests."""
        return self.kind != "lost_writer" and self.only_part is None

    def is_over(self, known: KnownOfService) -> bool:
        """Return whether it has ended, or whether an operator has resolved its page or its ticket."""
        resolved_at = known.resolved_at if self.pages else known.ticket_resolved_at
        return bool(self.end_reason) or self.found_at <= resolved_at

    def follow(self, shortfalls: Mapping[TrafficSource, Shortfall], now: float) -> None:
        """End it if requests are back at any of its sources. Otherwise move ``until`` on, for at most a day."""
        missing_until = []
        for name in self.rates_to_end:
            source = shortfalls[name].source
            counted_until = source.tracked.history.until
            back_at = self._back_at(name, shortfalls[name], now)
            if counted_until - back_at >= BACK_SECONDS:
                self.until = back_at
                self.end_reason = RECOVERED
                return
            # The latest counts may be on their way, and nothing is known of a source that cannot be read.
            # After a crash, however, being unreadable is what shows that the servers are still down.
            read_at = now if self.writers or not source.writers.are_scraped else source.writers.read_at
            known_until = read_at - source.delay_seconds
            # If the source has recent counts, requests may be coming back. The stop then reaches only to their start.
            missing_until.append(min(known_until, back_at) if counted_until > known_until else known_until)
        self.until = max(self.until, *missing_until)
        if now - self.since >= DAY_SECONDS:
            self.end_reason = NO_RECENT_RESULTS

    def _back_at(self, name: TrafficSource, shortfall: Shortfall, now: float) -> float:
        """Return since when enough good requests have come, up to the latest count. If they have not, return infinity."""
        rate = self.rates_to_end[name]
        counts = shortfall.source.tracked.history.totals(self.only_part) if self.only_part else shortfall.totals
        if self.kind == "refusal":
            # A refusal may last into a quiet night, so half of the rate at this time last week is enough to end it.
            # But the good requests must always outnumber the 4xx beyond the usual ones.
            latest = (shortfall.history.until - BACK_SECONDS, shortfall.history.until)
            rate = min(rate, thresholds.KEPT_FRACTION * expectation.rate_week_ago(shortfall.flow.volume, now))
            rate = max(rate, shortfall.refusal_rate(*latest, self.ignored_statuses) - self.usual_refusals[name])
        back_at = self._flowing_since(counts, rate)
        return back_at if counts.good_between(back_at, inf) >= BACK_REQUESTS else inf

    def _flowing_since(self, counts: CountTable, rate: float) -> float:
        """Go back from the latest count while each step has good requests above a rate, and return where they begin."""
        start = float(counts.until.max(initial=self.since))
        while (
            start - STEP_SECONDS > self.since and counts.good_between(start - STEP_SECONDS, start) > rate * STEP_SECONDS
        ):
            start -= STEP_SECONDS
        # The earliest step may still begin within the stop, so look for its first tick with enough requests.
        ticks = (start, start + TICK_SECONDS, start + 2 * TICK_SECONDS)
        start = next((at for at in ticks if counts.good_between(at, at + TICK_SECONDS) > rate * TICK_SECONDS), start)
        # Skip a time that no count covers. If no count ends after ``start``, this is infinity.
        return max(start, float(counts.since[counts.until > start].min(initial=inf)))

    def describe(self) -> FailingTraffic:
        """Return its description for an incident."""
        return FailingTraffic(
            since=self.since,
            sources=tuple(FailedShare(name, 0.0) for name in self.rates_to_end),
            healthy_sources=self.other_sources,
            part_label=self.part_label,
            only_part=self.only_part,
            stopped_per_minute=60 * self.usual_rate,
            stop_kind=self.kind,
            missing_share=None if self.kind == "lost_writer" else 1 - self.left_share,
            refusal=self.refusal,
            lost_writers=self.named_writers,
        )

    def report(self) -> StopReport:
        """Return it in the form for a ticket."""
        return StopReport(self.describe(), self.until, self.end_reason)

    def as_failure(self, sources: Sources, part: str = WHOLE) -> TrafficFailure:
        """Return it as a failure of the whole service or of a part, in which no request is known to fail."""
        name = min(self.rates_to_end)  # any of its sources will do, as long as it is always the same
        return TrafficFailure(
            series=TrafficSeries(name, part, kind="stop"),
            is_due=True,
            first_count=(self.since, self.since),
            last_count=(self.until, self.until),
            traced_to=self.since,
            worked_at=self.since - sources[name].delay_seconds,
            sample_seconds=TICK_SECONDS,
            level=Level(self.since, self.until, requests=0.0, share=0.0, at_least=0.0, at_most=0.0),
            shown_time=(self.since, self.until),
            has_failed_in_tick=True,
            is_failing=not self.end_reason,
            end_reason=self.end_reason,
        )
