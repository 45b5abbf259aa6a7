"""Follow one service's requests as its servers, or its clients, count them (pure).

At each tick, ``take_counts`` takes in the new counts, and ``judge`` follows the open failures and looks for new ones.
Once a failure's end has been reported, ``end_failures`` *settles* it, so that its failed requests do not page again.

A *suspect* is a failure that has not yet met the paging rule. A *standing* failure has gone unfixed for so long that it
is only a ticket.
"""

from collections.abc import Mapping
from math import inf

import msgspec

from cfa.detectors.traffic.counts.sample_counts import SampleCounts
from cfa.detectors.traffic.counts.writers import Writers
from cfa.detectors.traffic.failures import course
from cfa.detectors.traffic.failures.dating import lasted_seconds
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.paging_rule import LEAST_FAILURES, Policy
from cfa.detectors.traffic.failures.partial_repair import follow_remainder
from cfa.detectors.traffic.failures.search import Search
from cfa.detectors.traffic.failures.splitting import spared_parts
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import CountTable, Origin, RequestSums
from cfa.detectors.traffic.model.report import WHOLE
from cfa.incidents.recovery_reasons import RECOVERED, STANDING_ERRORS
from cfa.incidents.removal import NO_RECENT_RESULTS
from cfa.statistics.count_policy import TICK_SECONDS, VANISHED_SECONDS
from cfa.statistics.paging_limits import HOUR, SHORTEST, WINDOWS, serious_share
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.model.time_units import DAY_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import UNSPLIT, TrafficSource

RELABEL_SECONDS = 1.5 * TICK_SECONDS
"""Counts by the old settings may arrive for this long after a reload."""
KEPT_SAMPLE_LENGTHS = 9


class SourceTraffic(msgspec.Struct, kw_only=True):
    """One source of one service."""

    tracked: TrackedParts = msgspec.field(name="subjects", default_factory=TrackedParts)
    writers: Writers = msgspec.field(default_factory=Writers)
    sample_lengths: list[float] = []
    """For each of the latest ticks, the seconds that its longest count covers."""
    requested_at: Timestamp = NEVER
    """The latest tick with any request."""
    succeeded_at: Timestamp = NEVER
    """The latest tick with a good request."""
    versions: dict[str, Timestamp] = {}
    """When each software version of the last minutes first had requests."""
    part_label: str | None = None
    part_pattern: str | None = None
    """The settings ``part`` and ``part_pattern``. They are None if the source only pushes, and was never configured."""
    split_at: Timestamp = NEVER
    """When those settings last changed."""
    counting_digest: str | None = None
    """Stands for the settings that say which requests fail, or are left out. It is None until they are known."""
    counting_changed_at: Timestamp = NEVER
    overflowed_at: Timestamp = NEVER
    """The time of the latest count from a collector that has reached ``parts_max``."""

    @property
    def failures(self) -> dict[str, OpenFailure]:
        """The open failures and the suspects, by part or under ``WHOLE``."""
        return self.tracked.suspects | self.tracked.failures

    @property
    def has_failures(self) -> bool:
        """True if it has an open failure or a suspect."""
        return bool(self.tracked.failures or self.tracked.suspects)

    @property
    def knows_parts(self) -> bool:
        """True if it tells tenants or routes apart."""
        return bool(self.part_label) or any(part != UNSPLIT for part in self.tracked.history.columns)

    @property
    def may_have_parts(self) -> bool:
        """False if it is configured without parts. Counts that are pushed without any configuration may have some."""
        return self.part_label != ""

    @property
    def sample_seconds(self) -> float:
        """The time between two samples."""
        lengths = sorted(self.sample_lengths) or [thresholds.MAX_SAMPLE_SECONDS]
        # The longest counts may follow missed samples, so a third of them are left out.
        index = (len(lengths) - 1) * 2 // 3
        return min(lengths[index], thresholds.MAX_SAMPLE_SECONDS)

    @property
    def delay_seconds(self) -> float:
        """The time that a request may take to show in its counts."""
        rhythms = [writer.clock.rhythm_seconds for writer in self.writers.by_name.values() if writer.clock]
        return thresholds.UNREAD_SECONDS + max([self.sample_seconds, *rhythms])

    def is_stale(self, now: float) -> bool:
        """Return whether it has had no counts for much longer than is usual."""
        return now - self.requested_at > thresholds.UNREAD_SECONDS + 2 * self.sample_seconds

    def is_idle(self, now: float) -> bool:
        """Return whether it has no failure, and is read without showing requests, as behind a dead balancer."""
        return not self.has_failures and self.idle_seconds(self.requested_at, now) > TICK_SECONDS + self.sample_seconds

    def idle_seconds(self, requested_at: float, now: float) -> float:
        """Return for how long the source has been read since a request."""
        read_until = self.writers.read_at if self.writers.are_scraped else now
        return read_until - max(requested_at, self.writers.read_since)

    def follow_label(self, label: str, pattern: str, policy: Policy, now: float) -> None:
        """Note the settings ``part`` and ``part_pattern``, which divide the service into parts.

        A change discards the former parts. The worst of their failures then continues as a failure of the whole.
        """
        # None means that no setting was known yet, which is no change.
        if self.part_label not in (None, label) or self.part_pattern not in (None, pattern):
            self.split_at = now
        self.part_label = label
        self.part_pattern = pattern
        # Counts by the old setting may still arrive, so the parts are discarded at every tick for a short while.
        if now - self.split_at > RELABEL_SECONDS:
            return
        tracked = self.tracked
        if tracked.failures and WHOLE not in tracked.failures:
            worst = max(tracked.failures.values(), key=lambda failure: failure.counted.failed)
            # Restate it as a share of all requests. If that is below the limit, it can no longer be followed.
            everything = tracked.history.totals().between(worst.began_after, worst.failed_by)
            worst.counted = RequestSums(max(worst.counted.requests, everything.requests), worst.counted.failed)
            worst.recent_share = float(worst.counted.share)
            worst.limit = float(serious_share(policy.allowed, WINDOWS[SHORTEST].seconds))
            worst.is_out_of_sight = worst.recent_share < worst.limit
            tracked.failures[WHOLE] = worst
        # The empty mask forgets all parts, because their names may come from the old setting.
        tracked.keep_parts(tracked.history.mask([]))

    def follow_counting(self, digest: str, now: float) -> None:
        """Note the settings that say which requests fail, or are left out."""
        if self.counting_digest not in (None, digest):
            self.counting_changed_at = now
        self.counting_digest = digest

    # --- Counts ---

    def add_late(self, counts: SampleCounts, origin: Origin) -> None:
        """Add a count that is too old to page or to end anything. It still shows when an outage began."""
        since, until = counts.covered
        if self.tracked.history.until - until >= DAY_SECONDS:
            return
        self.tracked.history.add(counts, origin, is_late=True)
        if counts.failures:
            self._note_late_failures(since)

    def _note_late_failures(self, since: float) -> None:
        self.tracked.late_since = min(since, self.tracked.late_since or inf)

    def take_counts(self, now: float) -> CountTable | None:
        """Begin a tick, and return the counts that have arrived for it, if any."""
        history = self.tracked.history
        arrived = history.take_arriving() if history.arriving else None
        self.writers.follow_silences(history, now)
        if arrived is None or not arrived.requests.any():
            if now - self.requested_at >= VANISHED_SECONDS:
                self.tracked.suspects = {}
            return None
        self.requested_at = now
        if (arrived.requests > arrived.failed).any():
            self.succeeded_at = now
        lengths = arrived.until - arrived.since
        self.sample_lengths = [*self.sample_lengths, float(lengths.max())][-KEPT_SAMPLE_LENGTHS:]
        self.tracked.runs.add(arrived, history)
        self._follow_versions(arrived, now)
        # A rare delivery, or a count that spans missed samples, may bring a whole outage together with its end.
        may_be_over = (arrived.until < history.until - thresholds.QUIET_SECONDS) | (lengths > GAP_SECONDS)
        for since in arrived.since[may_be_over & arrived.failed.any(axis=1)].tolist():
            self._note_late_failures(since)
        return arrived

    def _follow_versions(self, arrived: CountTable, now: float) -> None:
        new = {origin.version for origin in arrived.origins} - self.versions.keys()
        if new:
            in_use = {count.origin.version for count in self.tracked.history.counts}
            self.versions = {version: self.versions.get(version, now) for version in sorted(in_use)}

    def needs_judging(self, arrived: CountTable | None) -> bool:
        """Return whether anything fails, or enough requests have failed for a search to find something."""
        tracked = self.tracked
        if self.has_failures or tracked.standing or tracked.late_since:
            return True
        if arrived is None or not arrived.failed.any():
            return False
        return tracked.history.failed_since(tracked.history.until - WINDOWS[HOUR].seconds) >= LEAST_FAILURES

    def judge(self, tick: Tick) -> None:
        """Follow the open failures, and look for new ones among the counts that have arrived."""
        tracked = self.tracked
        self._follow_failures(tick)
        if self.requested_at != tick.at:  # no requests have arrived for this tick
            return
        tracked.suspects = {}
        Search(tracked, tick).run()
        in_whole = tracked.in_whole(tick.table)
        for part, failure in tracked.failures.items():
            if not failure.is_due and failure.failed_at == tick.at:
                seconds = lasted_seconds(failure, tracked.counts_of(part, tick.table, in_whole), tick)
                failure.is_due = seconds >= tick.policy.wait_seconds
                failure.due_at = tick.at if failure.is_due else NEVER

    def _follow_failures(self, tick: Tick) -> None:
        tracked = self.tracked
        in_whole = tracked.in_whole(tick.table)
        # While a series has a new failure on top of its standing one, its counts belong to the new one.
        for part, failure in (tracked.standing | tracked.failures).items():
            counts = tracked.counts_of(part, tick.table, in_whole)
            course.follow(failure, counts, tick)
            # What is left of a part's failure belongs to that of the whole, if there is one.
            rejoins_whole = part != WHOLE and WHOLE in tracked.failures
            if failure.is_due and part in tracked.failures and not rejoins_whole:
                follow_remainder(part, failure, counts, tracked, tick)
        if whole := tracked.failures.get(WHOLE):
            whole.spared = set(tracked.history.parts_in(spared_parts(whole, tick)))
            whole.parts -= whole.spared

        recovered = {part: failure for part, failure in tracked.standing.items() if failure.have_errors_ceased}
        tracked.settle(recovered)
        for part in recovered:
            tracked.record_end(part, tracked.standing.pop(part))

    def end_failures(self, reasons: Mapping[str, str]) -> None:
        """Forget the failures of some series, which have ended for these reasons."""
        tracked = self.tracked
        failures = self.failures
        ended = {part: failures[part] for part in reasons}
        dealt_with = {}
        for part, failure in ended.items():
            # Failures that were too short for ``page_after`` keep their failed requests, so that several add up.
            was_too_short = reasons[part] == RECOVERED and not failure.is_due
            if not was_too_short and reasons[part] != STANDING_ERRORS:
                dealt_with[part] = failure
        tracked.settle(dealt_with)
        for part, failure in ended.items():
            tracked.failures.pop(part, None)
            tracked.suspects.pop(part, None)
            if reasons[part] == STANDING_ERRORS:
                tracked.standing[part] = failure
            elif reasons[part] in (RECOVERED, NO_RECENT_RESULTS):
                tracked.record_end(part, failure)


Sources = Mapping[TrafficSource, SourceTraffic]
