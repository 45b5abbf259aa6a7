"""Find a service's standing errors: those that spend its budget without paging, or that nobody fixes (pure).

Standing errors get a ticket. A series is *dead* if all or nearly all of its latest requests have failed. A failure has
*moved* here if its page was acknowledged, and it then went on for an hour or a day (:func:`moves_to_ticket`).
"""

from collections.abc import Iterator
from math import inf, isnan
from typing import NamedTuple

import msgspec
import numpy as np

from cfa.config.policy import SECONDS_PER_YEAR
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.paging_rule import Policy
from cfa.detectors.traffic.failures.source import Sources, SourceTraffic
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.findings.paged_times import PagedTimes
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import RequestSums
from cfa.detectors.traffic.model.report import WHOLE, StandingReport
from cfa.statistics.paging_limits import DEAD_FAILURES, DEAD_SHARE, NEVER_USUAL_SHARE
from cfa.statistics.shares import is_clearly_worse
from fivenines_core.model.time_units import DAY_SECONDS, HOUR_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import MAX_WORST_PARTS, UNSPLIT, FailedShare, FailingTraffic, TrafficSource

STANDS_OUT_FACTOR = 2
REVIEW_SECONDS = 60.0


class _Errors(NamedTuple):
    """The standing errors of one series."""

    source: TrafficSource
    part: str
    failed: int
    share: float
    since: float
    is_dead: bool = False


class StandingErrors(msgspec.Struct):
    """The series of one service that have standing errors."""

    found_at: dict[TrafficSource, dict[str, Timestamp]] = {}
    first_reviewed_at: Timestamp = NEVER
    reviewed_at: Timestamp = NEVER
    moved_count: int = 0
    """The number of failures that had moved here by ``reviewed_at``. If it changes, a review is due at once."""
    paged: PagedTimes = msgspec.field(default_factory=PagedTimes)

    def review(self, sources: Sources, policy: Policy, now: float) -> StandingReport | None:
        """Return the standing errors, or None if nothing new can be said about them now."""
        moved_count = sum(len(source.tracked.standing) for source in sources.values())
        is_due = now - self.reviewed_at >= REVIEW_SECONDS or moved_count != self.moved_count
        # The failed requests of an outage cannot be told from those that are always there until it is settled.
        if not is_due or any(WHOLE in each.failures or each.tracked.late_since for each in sources.values()):
            return None
        self.first_reviewed_at = self.first_reviewed_at or now
        self.reviewed_at = now
        self.moved_count = moved_count
        self.paged.forget_outdated(sources, now)
        listed = []
        is_undecided = False  # true if it is too early to say that there are no standing errors
        for name, source in sources.items():
            known = self.found_at.get(name, {})
            errors = {each.part: each for each in _errors_of(name, source, self, policy, now)}
            # A known series cannot be judged while it has an open failure or is muted, so it keeps its ``found_at``.
            undecided = known.keys() & (source.failures.keys() | source.tracked.muted)
            is_undecided |= bool(undecided or errors) or self._lacks_counts(source, policy, now)
            self.found_at[name] = {part: known.get(part, now) for part in sorted(errors.keys() | undecided)}
            for part, each in errors.items():
                if now - self.found_at[name][part] >= _wait_seconds(each, source.tracked):
                    listed.append(each)
        if listed:
            return _report(listed, sources, self.paged, now)._replace(moved_count=moved_count)
        if is_undecided:
            return None
        has_successes = any(now - source.succeeded_at < HOUR_SECONDS for source in sources.values())
        return StandingReport(description=None, has_successes=has_successes)

    def _lacks_counts(self, source: SourceTraffic, policy: Policy, now: float) -> bool:
        """Return whether too few counts are left to close a ticket.

        An outage, a new ``part`` setting or an upgrade discards counts, and the ticket may have rested on those.
        """
        outage_ends = [time.until for time in self.paged.times_at(source.tracked.history) if not time.parts]
        dropped_at = max(source.tracked.whole_failed_at, source.split_at, *outage_ends)
        is_first_review = now == self.first_reviewed_at
        if now - dropped_at < HOUR_SECONDS or is_first_review:
            return True
        is_first_hour = now - self.first_reviewed_at < HOUR_SECONDS
        return is_first_hour and bool(_overall(source.tracked, self.paged, now).share > policy.allowed)


def _wait_seconds(errors: _Errors, tracked: TrackedParts) -> float:
    """Return for how long errors must have been found before the ticket lists them."""
    if errors.part in tracked.standing:
        return 0.0
    has_just_died = errors.is_dead and tracked.usual.of(errors.part) < NEVER_USUAL_SHARE
    return thresholds.NEWLY_DEAD_WAIT_SECONDS if has_just_died else thresholds.STANDING_WAIT_SECONDS


def _errors_of(
    name: TrafficSource, source: SourceTraffic, standing: StandingErrors, policy: Policy, now: float
) -> Iterator[_Errors]:
    """Yield the errors of a source's series: too many in a day, a dead run, and failures that have moved here.

    Of several for one series, the last describes it best. ``standing`` has what earlier reviews have found.
    """
    tracked = source.tracked
    known = standing.found_at.get(name, {})
    left_out = source.failures.keys() | tracked.muted
    if tracked.history.failed_since(now - DAY_SECONDS) >= thresholds.STANDING_FAILURES / 2:
        yield from _errors_of_day(name, source, standing, policy, now)
    for part, run in tracked.runs.by_part.items():
        if (
            run.is_dead
            and now - run.at < DAY_SECONDS
            and part not in left_out
            and not standing.paged.has_ended_with_outage(part, run, now)
        ):
            part_or_whole = WHOLE if part == UNSPLIT else part
            yield _Errors(
                name, part_or_whole, failed=run.count, share=1.0, since=known.get(part_or_whole, run.at), is_dead=True
            )
    for part_or_whole, failure in tracked.standing.items():
        counted = failure.counted
        if now - failure.failed_by < DAY_SECONDS:
            is_dead = failure.recent_share >= DEAD_SHARE and counted.failed >= DEAD_FAILURES
            yield _Errors(
                name, part_or_whole, round(counted.failed), float(counted.share), failure.began_after, is_dead
            )


def _errors_of_day(
    name: TrafficSource, source: SourceTraffic, standing: StandingErrors, policy: Policy, now: float
) -> Iterator[_Errors]:
    """Yield the series with too many failed requests in the last day. The known ones have lower limits."""
    tracked = source.tracked
    known = standing.found_at.get(name, {})
    table = standing.paged.counts_outside(tracked)
    table.failed[:, tracked.history.mask(source.failures.keys() | tracked.muted)] = 0
    of_parts = table.between(now - DAY_SECONDS, inf)
    # These have an entry for each part, and a last one for the whole.
    names = [*tracked.history.columns, WHOLE]
    sums = RequestSums(
        requests=np.append(of_parts.requests, of_parts.requests.sum()),
        failed=np.append(of_parts.failed, of_parts.failed.sum()),
    )
    shares = sums.share

    is_new = (sums.failed >= thresholds.STANDING_FAILURES) & (shares >= thresholds.STANDING_FACTOR * policy.allowed)
    in_bursts = RequestSums(sums.requests / thresholds.BURST_SIZE, sums.failed / thresholds.BURST_SIZE)
    is_new &= policy.is_beyond_chance(in_bursts, tests_per_year=SECONDS_PER_YEAR / HOUR_SECONDS)
    # With the same limits for its end, a series that is near them would open and close the ticket all day.
    may_stay = (sums.failed >= thresholds.STANDING_FAILURES / 2) & (shares > policy.allowed)
    first_failing_row = table.failed.any(axis=1).argmax()
    since = max(now - DAY_SECONDS, float(table.since[first_failing_row]))
    for index in np.flatnonzero(may_stay).tolist():
        if names[index] != UNSPLIT and (is_new[index] or names[index] in known):
            yield _Errors(name, names[index], round(sums.failed[index]), float(shares[index]), since)


def _report(listed: list[_Errors], sources: Sources, paged: PagedTimes, now: float) -> StandingReport:
    overall = {name: _overall(sources[name].tracked, paged, now) for name in sorted({each.source for each in listed})}
    worst_first = sorted(overall, key=lambda name: overall[name].share, reverse=True)
    parts: dict[str, _Errors] = {}
    for each in sorted(listed, key=lambda each: (not each.is_dead, -each.failed)):
        if each.part != WHOLE:
            parts.setdefault(each.part, each)
    named = [each for each in parts.values() if each.is_dead or _stands_out(each, overall[each.source])]
    shares = [FailedShare(each.part, each.share, failures=each.failed) for each in named]
    description = FailingTraffic(
        since=min(each.since for each in listed),
        sources=tuple(FailedShare(name, float(overall[name].share)) for name in worst_first),
        failures=round(overall[worst_first[0]].failed),
        requests=round(overall[worst_first[0]].requests),
        part_label=next((sources[each.source].part_label or "" for each in parts.values()), ""),
        worst_parts=tuple(shares[:MAX_WORST_PARTS]),
        part_count=len(named),
        is_standing=True,
    )
    dead = tuple(share for share in shares if parts[share.name].is_dead)
    failed_after = max(sources[name].tracked.history.failed_after for name in overall)
    return StandingReport(description=description, parts=tuple(parts), dead_parts=dead, failed_after=failed_after)


def _stands_out(errors: _Errors, overall: RequestSums) -> bool:
    """Return whether a part fails more than the others. If all fail alike, the largest is only the first to show it."""
    failed_of_others = overall.failed - errors.failed
    own_requests = errors.failed / errors.share
    requests_of_others = max(1.0, overall.requests - own_requests)
    return bool(errors.share >= STANDS_OUT_FACTOR * failed_of_others / requests_of_others)


def _overall(tracked: TrackedParts, paged: PagedTimes, now: float) -> RequestSums:
    """Return a source's requests of the last day outside its outages, and those of them that failed."""
    sums = paged.counts_outside(tracked).between(now - DAY_SECONDS, inf)
    return RequestSums(sums.requests.sum(), sums.failed[~tracked.history.mask(tracked.failures)].sum())


# --- Failures that nobody fixes ---


def moves_to_ticket(part: str, failure: OpenFailure, tracked: TrackedParts, now: float) -> bool:
    """Return whether an acknowledged failure has gone on for so long that its page ends."""
    if failure.acknowledged_at is None or failure.failed_at != now:
        return False
    usual = tracked.usual.of(part)
    # A series that has always failed like this moves after an hour. If its usual share is unknown (NaN), it counts as
    # such unless it was once seen to do better.
    if isnan(usual):
        is_as_ever = failure.worked_at == NEVER
    else:
        is_as_ever = not is_clearly_worse(failure.counted.share, usual)
    if now - failure.acknowledged_at < (HOUR_SECONDS if is_as_ever else DAY_SECONDS):
        return False
    # The page stays open while a tenth of the whole service's requests fail, in the last minute or hour.
    everything = tracked.history.totals()
    shares = [everything.between(tracked.history.until - seconds, inf).share for seconds in (60, HOUR_SECONDS)]
    return bool(max(shares) < NEVER_USUAL_SHARE)
