"""Ask a failure's counts whether it goes on, and whether it is over (pure).

The *quiet* time is that since its latest failing count, as far as every writer that had the failure has delivered. The
good requests of other writers say nothing about those of one that is behind.

A failure ends in two steps. It ``seems_well`` once a few of the failed requests that were to be expected have not come,
and ``shows_recovery`` once the quiet time rules out that it goes on. *Strays* are the few usual errors in that time.
"""

from math import inf, log

import numpy as np

from cfa.config.policy import MAX_QUIET_SECONDS
from cfa.detectors.traffic.counts.writers import Writer, share_of_lost
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable, RequestSums, writer_of
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.count_recovery import clear_ratio, rules_out
from cfa.statistics.objective import jeffreys_interval
from cfa.statistics.shares import evidence_against
from fivenines_core.wire.interval import INTERVAL_SECONDS


def follow(failure: OpenFailure, counts: CountTable, tick: Tick) -> None:
    """Bring a failure up to date with the counts of its series."""
    counts = counts.rows((counts.until >= failure.began_by) & (counts.requests > 0))
    _advance(failure, counts, tick)
    during = counts.rows(counts.until <= failure.failed_by)
    # An upgrade or a new ``part`` setting may have left it without its counts.
    if during.failed.any():
        # For the same reason, the sums that it has are kept if the remaining counts show fewer failed requests.
        failure.counted = max(failure.counted, during.total(), key=lambda sums: sums.failed)
        latest = during.rows(slice(_first_of_latest(during, thresholds.RECENT_FAILURES), None))
        failure.recent_share = float(latest.total().share)
        # After a long gap, its counts no longer say who has written them.
        failure.writers = _failing_writers(failure, during, tick) or failure.writers
    quiet = Quiet(failure, counts, tick)
    failure.is_failing = not quiet.seems_well
    failure.have_errors_ceased = quiet.shows_recovery


def _first_of_latest(counts: CountTable, failures: int) -> int:
    """Go back from the latest count until ``failures`` failed requests are covered, and return the row reached."""
    rows_back = int(np.searchsorted(counts.failed[::-1].cumsum(), failures))
    row = max(0, len(counts.until) - 1 - rows_back)
    # The other writers' counts of the same time belong to them.
    return int(np.searchsorted(counts.until, counts.since[row], side="right"))


def _advance(failure: OpenFailure, counts: CountTable, tick: Tick) -> None:
    """Move the latest failing count on, for as long as more than the healthy share of requests fail.

    ``quiet`` sums the counts after the latest failing one, and ``surplus`` is their failed requests beyond that share.
    """
    later = counts.rows(counts.until > failure.failed_by)
    healthy_share = failure.healthy_share
    surplus = 0.0
    quiet = RequestSums()
    for row, (requests, failed) in enumerate(zip(later.requests.tolist(), later.failed.tolist(), strict=True)):
        # Minutes of good requests, as while a failing writer is silent, must not hide that it fails again.
        surplus = max(-thresholds.TELLING_FAILURES, surplus + failed - healthy_share * requests)
        quiet = RequestSums(quiet.requests + requests, quiet.failed + failed)
        expected = _expected_failures(failure, quiet.requests - quiet.failed)
        are_strays = quiet.failed <= min(thresholds.MAX_STRAY_FAILURES, thresholds.STRAY_FRACTION * expected)
        if surplus > 0 and failed > healthy_share * requests and not are_strays:
            failure.last_count = later.span_of(row)
            if failure.failed_by >= tick.new_until:
                failure.failed_at = tick.at
            surplus = 0.0
            quiet = RequestSums()


def _expected_failures(failure: OpenFailure, good: float) -> float:
    """Return the failures that some good requests would have come with. A success weighs more if nearly all had failed."""
    # 100 good requests give about 1 at a share of 1 %, 69 at 50 %, and 300 at 95 % or more.
    return -log(1 - min(failure.recent_share, thresholds.MAX_ASSUMED_SHARE)) * good


def _failing_writers(failure: OpenFailure, during: CountTable, tick: Tick) -> dict[str, float]:
    """Return the writers that still took part in the failure at its end. ``during`` has the failure's counts.

    Each writer is judged by its own latest minute, or by as long as the failure's last ten failed requests took.
    It comes with the start of its latest count that failed at half of the writer's share or more.
    """
    first = _first_of_latest(during, thresholds.TELLING_FAILURES)
    seconds = max(thresholds.MAX_SAMPLE_SECONDS, failure.failed_by - float(during.since[first]))
    ends = {name: min(writer.counted_until, failure.failed_by) for name, writer in tick.writers.by_name.items()}
    # For each row, this is how far into the failure its writer has counted.
    writer_end = during.of_origins(lambda origin: ends.get(origin.writer, failure.failed_by))
    is_in_service = writer_end > failure.failed_by - thresholds.GIVEN_UP_SECONDS
    latest = during.rows(is_in_service & (during.until > writer_end - seconds))
    by_writer = latest.sums_by(writer_of)
    least_share = _healthy_share_of_writer(failure)
    most_failed = max((sums.failed for sums in by_writer.values()), default=0.0)
    strays = min(thresholds.MAX_STRAY_FAILURES, thresholds.STRAY_FRACTION * most_failed)
    writers = latest.of_origins(writer_of)
    failing = {}
    for name, sums in by_writer.items():
        if name and sums.failed > strays and sums.share > least_share:
            has_failed = (writers == name) & (latest.failed >= sums.share / 2 * latest.requests)
            failing[name] = float(latest.since[has_failed].max())
    return failing


def _healthy_share_of_writer(failure: OpenFailure) -> float:
    """Return the share up to which a writer has no part in a failure. It is at most half the failure's recent share."""
    healthy_share = min(failure.healthy_share, failure.recent_share / 2)
    return max(healthy_share, thresholds.STRAY_FRACTION * failure.recent_share)


def _shown_until(name: str, writer: Writer, failure: OpenFailure, counts: CountTable) -> float:
    """Return up to when a writer's counts can be judged together with the others'.

    A late writer's counts are dated ``shift`` seconds later than by its own clock. While they still fail, they may
    really be from a time in which all writers failed. The shift is then taken off again, so that the others' later
    successes do not dilute them.
    """
    if not writer.shift:
        return writer.known_until
    latest = (writer.counted_until - max(thresholds.QUIET_SECONDS, writer.sample_seconds), inf)
    own = counts.sums_by(writer_of, latest).get(name, RequestSums())
    still_fails = own.failed > thresholds.MAX_STRAY_FAILURES and own.share > _healthy_share_of_writer(failure)
    return writer.known_until - min(writer.shift, thresholds.MAX_LATE_SECONDS) if still_fails else writer.known_until


class Quiet:
    """A failure's quiet time, which has lasted for ``seconds`` and is known ``until`` a time.

    ``sums`` has its requests and the failed ones among them. Requests that got a 4xx are left out.
    ``delivered_until`` says how far the failing writers' requests are known, even if the series has had none.
    """

    def __init__(self, failure: OpenFailure, counts: CountTable, tick: Tick) -> None:
        self._failure = failure
        writers = tick.writers
        awaited = {name: writers.by_name[name] for name in failure.writers if not writers.is_given_up(name, tick.at)}
        # The end need not wait for a healthy writer that pushes rarely.
        own_sample_seconds = max((writer.sample_seconds for writer in awaited.values()), default=inf)
        self._sample_seconds = min(tick.sample_seconds, own_sample_seconds)
        # It ends with the latest request that was not refused. It ends sooner if a failing writer is behind, or if a
        # log has since had lines that are not understood, and may hide failures.
        latest_at = counts.until[counts.requests > counts.refused].max(initial=failure.failed_by)
        shown_until = (_shown_until(name, writer, failure, counts) for name, writer in awaited.items())
        self.delivered_until = min([tick.writers.doubtful_since or inf, *shown_until])
        self.until = min(float(latest_at), self.delivered_until)
        self.seconds = self.until - failure.failed_by
        later = counts.rows(counts.until > failure.failed_by)
        failed = later.between(-inf, self.until).failed
        self.sums = RequestSums(failed + float(later.good_between(-inf, self.until)), failed)

    @property
    def seems_well(self) -> bool:
        """True if the series seems to work again."""
        missing = _expected_failures(self._failure, self.sums.requests - self.sums.failed) - self.sums.failed
        return missing >= thresholds.MISSING_TO_SEEM_WELL and self.seconds >= TICK_SECONDS + self._sample_seconds

    @property
    def shows_recovery(self) -> bool:
        """True if its requests show that the failure is over."""
        # Prometheus reports each replica once in its interval, and the healthy ones in between.
        if self.seconds < max(thresholds.QUIET_SECONDS, 2 * self._sample_seconds):
            return False
        failure = self._failure
        # A failure that has faded is still taken to be at its limit, or at its mean share if that is lower.
        share = max(failure.recent_share, min(failure.limit, failure.counted.share))
        requests, failed = map(round, self.sums)
        # After a long quiet time, less evidence is enough, or a series with few requests would fail for hours.
        if self.seconds >= MAX_QUIET_SECONDS:
            # A failure is found at its worst moment, so a few failed requests overstate its share.
            least_share, _ = jeffreys_interval(round(failure.counted.failed), round(failure.counted.requests))
            least_share = min(least_share, share)
            evidence = evidence_against(least_share, self.sums.share, requests)
            if failed <= 1 and self.sums.share < least_share and evidence >= thresholds.RARE_RECOVERY_EVIDENCE:
                return True
        # The quiet time must be clearly better than the failure, and must also rule out a milder one.
        if evidence_against(share, self.sums.share, requests) < thresholds.RECOVERY_EVIDENCE:
            return False
        milder_share = max(clear_ratio(share), min(failure.limit, share))
        return rules_out(failed, requests, milder_share)


def missing_share(rate_before: float, counts: CountTable, since: float, tick: Tick) -> float | None:
    """Return how much of the good requests is missing since a time, or None if half of their rate before is there."""
    # A lost writer may still serve its share.
    rate = rate_before * (1 - share_of_lost(tick.writers.lost(tick.at).values()))
    if rate * INTERVAL_SECONDS < thresholds.LEAST_REQUESTS:
        return None
    counts = tick.aligned(counts, tick.end)
    # Only the latest time is judged, but enough of it for a rate to show.
    latest_seconds = max(2 * thresholds.QUIET_SECONDS, thresholds.LEAST_REQUESTS / rate)
    seconds = max(1.0, min(tick.end - since, latest_seconds))
    fraction = float(counts.good_between(tick.end - seconds, tick.end)) / seconds / rate
    return None if fraction >= thresholds.KEPT_FRACTION else 1 - fraction
