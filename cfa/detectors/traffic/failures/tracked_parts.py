"""Hold the counts, the usual shares and the failures of one source's series (pure).

A series is a part, or the *whole*: the service without the parts that fail by themselves. Its *usual share* is the
median fraction of its requests that fail in a half hour. Outages must not become usual, so the half hours in which it
has a failure are held back in a *spell*. They are learnt only if it turns out to fail habitually (``_follow_spells``).
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from math import inf

import msgspec
import numpy as np

from cfa.detectors.traffic.counts.history import Count, CountHistory
from cfa.detectors.traffic.counts.runs import FailedRuns
from cfa.detectors.traffic.counts.settled import Settled, SettledTimes
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.usual import HALF_HOUR_SECONDS, KEPT_HALF_HOURS, UsualShares
from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.count_table import Array, CountTable
from cfa.detectors.traffic.model.report import WHOLE, Samples
from cfa.statistics.paging_limits import DEAD_FAILURES, DEAD_SHARE, NEVER_USUAL_SHARE
from fivenines_core.model.spans import Span
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX

BROKEN_WINDOWS_SECONDS = (300, 3_600)
"""Parts that usually fail count in the whole again if their failures are a tenth of all requests in one of these windows."""
OWN_RUN_CHANCE = 0.001
"""A part's run of failed requests is its own if the whole's failed share gives it a probability below this."""
MAX_TIMES_APART = 100
"""Each outage whose counts are kept apart takes memory, and thousands of tenants may fail in a day."""


class _Spell(msgspec.Struct):
    """The half hours in a row in which a series has had a failure. They are forgotten when a good one follows."""

    shares: list[float] = []
    """The share of its failure in each of the completed half hours."""
    current_share: float | None = None
    """The share of its failure in the current half hour, if it has had one."""
    recoveries: int = 0
    has_given_up: bool = False
    """True if its latest failure ended without a recovery, because its requests stopped."""


class TrackedParts(msgspec.Struct, kw_only=True):
    """The series of one source. Failures are kept by part, or under ``WHOLE``."""

    history: CountHistory = msgspec.field(default_factory=CountHistory)
    settled: SettledTimes = msgspec.field(default_factory=SettledTimes)
    late_since: Timestamp | None = None
    """The start of the earliest count with failures that has come too late for a page, and has yet to be judged."""
    usual: UsualShares = msgspec.field(default_factory=UsualShares)
    runs: FailedRuns = msgspec.field(default_factory=FailedRuns)
    failures: dict[str, OpenFailure] = {}
    """The failures that have met the paging rule."""
    suspects: dict[str, OpenFailure] = {}
    """The failures that may soon meet it. They are found anew at each tick, and are forgotten if they do not last."""
    standing: dict[str, OpenFailure] = {}
    """Those that have moved to the ticket for standing errors. Their share is the usual one until they recover."""
    muted: set[str] = set()
    """The parts that a silence or a maintenance window of their own covers."""
    half_hour_since: Timestamp = NEVER
    """The start of the half hour that is to be added to the usual shares next."""
    spells: dict[str, _Spell] = {}
    whole_failed_at: Timestamp = NEVER
    """The end of the latest count that arrived while the whole had a failure."""

    def usual_share(self, part: str) -> float:
        """Return the usual share of a part or the whole, or NaN if it is unknown."""
        if failure := self.standing.get(part):
            return failure.standing_share
        # What has become usual for the whole is so for each of its parts.
        if whole := self.standing.get(WHOLE):
            return float(np.fmax(whole.standing_share, self.usual.of(part)))
        return self.usual.of(part)

    def set_aside(self) -> set[str]:
        """Return the parts that are expected to fail: those that usually do, and those with a standing failure."""
        return self._broken_parts() | (self.standing.keys() - {WHOLE})

    def _broken_parts(self) -> set[str]:
        return {part for part, share in self.usual.above_zero.items() if share >= thresholds.BROKEN_SHARE} - {WHOLE}

    def in_whole(self, table: CountTable) -> Array:
        """Return the columns of the whole: all parts that neither fail by themselves, nor are muted or set aside."""
        left_out = self.failures.keys() | self.muted
        aside = self.set_aside() - left_out
        if aside and not self._fail_a_tenth(aside, table):
            left_out |= aside
        return ~self.history.mask(left_out)

    def _fail_a_tenth(self, parts: Collection[str], table: CountTable) -> bool:
        """Return whether these parts' failed requests are a tenth of all requests, in the last five minutes or hour."""
        is_included = self.history.mask(parts)
        for seconds in BROKEN_WINDOWS_SECONDS:
            sums = table.between(self.history.until - seconds, inf)
            if sums.failed[is_included].sum() >= max(DEAD_FAILURES, NEVER_USUAL_SHARE * sums.requests.sum()):
                return True
        return False

    def counts_of(self, part: str, table: CountTable, in_whole: Array) -> CountTable:
        """Return the counts of a part or the whole in a table."""
        return table.together(in_whole) if part == WHOLE else table.select(self.history.columns[part])

    def samples_of(self, part: str, counts: Iterable[Count]) -> Samples | None:
        """Return a part's requests in some counts, without those of a lone client, which are no downtime."""
        counts = [count for count in counts if not self.settled.is_of_lone_client(count)]
        if not counts:
            return None
        samples = self.history.samples(counts, part)
        # A quiet tenant is found to be dead only after its first failure has been joined into a count of minutes.
        run = self.runs.by_part.get(part)
        # The start of its run of failed requests is more exact, so that count is cut to begin there.
        if run and samples.since[0] < run.since < samples.until[0]:
            samples.since[0] = run.since
            samples.good[0] = 0
        return samples

    def unsettled(self) -> CountTable:
        """Return the counts that have not been dealt with."""
        return self.settled.unsettled(self.history, still_failing=self.failures.keys() | self.standing.keys())

    def note_rates_before(self, part: str, failure: OpenFailure, table: CountTable) -> None:
        """Give a new failure the rates of good requests in the five minutes before it, or since the last outage."""
        until = failure.traced_to
        since = max(until - INTERVAL_SECONDS, float(table.since.min()), self.whole_failed_at)
        good = table.good_between(since, until)
        if good.sum() >= thresholds.LEAST_REQUESTS:
            own = good.sum() if part == WHOLE else good[self.history.columns[part]]
            failure.good_before = float(good.sum() / (until - since))
            failure.good_of_others_before = float((good.sum() - own) / (until - since))

    # --- Ends ---

    def settle(self, failures: Mapping[str, OpenFailure]) -> None:
        """Note that the failed requests of some failures have been dealt with, so that they do not count again."""
        if whole := failures.get(WHOLE):
            # A small tenant that has died during a mild failure of the whole keeps its evidence.
            # ``share ** count`` is the chance that the whole's failure alone would fail so many requests in a row.
            dead = {part for part, run in self.runs.by_part.items() if whole.counted.share**run.count < OWN_RUN_CHANCE}
            spared = dead - whole.parts
            self.settled.times.append(Settled(*whole.padded_span, spared=spared))
            self.runs.settle(self.runs.by_part.keys() - spared - self.failures.keys())
        if parts := failures.keys() - {WHOLE}:
            starts, ends = zip(*(failures[part].padded_span for part in parts), strict=True)
            self.settled.times.append(Settled(min(starts), max(ends), parts=parts))
            self.runs.settle(parts)

    def condense(self, others: Collection[OpenFailure], paged: Sequence[Span]) -> None:
        """Join old counts, but not across the edges of outages.

        ``others`` are failures that are followed elsewhere, and ``paged`` the times of the whole service's outages.
        """
        self.settled.forget_old(self.history.until)
        failures = (*self.standing.values(), *self.failures.values(), *others)
        starts = sorted({failure.padded_span[0] for failure in failures})
        apart = {(start, inf) for start in starts[:MAX_TIMES_APART]}
        apart |= {(time.since, time.until) for time in self.settled.times[-MAX_TIMES_APART:]}
        apart.update(paged[-MAX_TIMES_APART:])
        lone_clients = {time.lone_client for time in self.settled.times if time.lone_client}
        late_since = self.late_since or inf
        self.history.condense(list(apart), lone_clients, unjudged=(late_since, late_since + thresholds.LATE_SECONDS))

    def record_end(self, part: str, failure: OpenFailure) -> None:
        """Note that a part or the whole has recovered, or has stopped making requests."""
        spell = self.spells.setdefault(part, _Spell())
        # Recovering from a total failure is a repair, and does not count towards being flaky.
        if failure.have_errors_ceased and failure.counted.share < DEAD_SHARE:
            spell.recoveries += 1
        spell.has_given_up = not failure.have_errors_ceased

    # --- Half hours ---

    def learn_usual_shares(self) -> None:
        """Add the current half hour to the usual shares, once it is over."""
        for part, failure in (self.standing | self.failures).items():
            self.spells.setdefault(part, _Spell()).current_share = float(failure.counted.share)
        if WHOLE in self.failures:
            self.whole_failed_at = self.history.until
        self.half_hour_since = self.half_hour_since or self.history.counts[0].since
        if self.history.until < self.half_hour_since + HALF_HOUR_SECONDS:
            return

        self._follow_spells()
        # Learn nothing from a half hour in which the whole failed, because that is in every part's counts.
        if self.whole_failed_at <= self.half_hour_since:
            self._learn(self.unsettled())
        self.half_hour_since = self.history.until
        # With too many parts, forget those that have neither requests in the history nor a failure.
        if len(self.history.columns) > HIGHEST_PARTS_MAX:
            has_requests = self.history.table().requests.any(axis=0)
            self.keep_parts(has_requests | self.history.mask([*self.failures, *self.suspects]))

    def _follow_spells(self) -> None:
        """End a half hour. The shares of a spell become usual only if its series has given up, or is flaky."""
        for part, spell in list(self.spells.items()):
            if spell.current_share is None:
                del self.spells[part]
                continue
            spell.shares = [*spell.shares, spell.current_share][-KEPT_HALF_HOURS:]
            spell.current_share = None
            failure_count = spell.recoveries
            if part in self.failures or part in self.standing:
                failure_count += 1
            if spell.has_given_up or failure_count >= thresholds.FLAKY_FAILURES:
                # It is a route that always fails, or that does so half the time.
                self.usual.learn(part, spell.shares)
                spell.shares = []

    def _learn(self, table: CountTable) -> None:
        """Learn the half hour's share of each series that has had requests, and is neither muted nor in a spell."""
        sums = table.between(self.half_hour_since, inf)
        is_learnt = (sums.requests.round() > 0) & ~self.history.mask(self.spells.keys() | self.muted)
        for part, share in zip(self.history.parts_in(is_learnt), sums.share[is_learnt].tolist(), strict=True):
            self.usual.learn(part, [share])
        if is_learnt.any() and WHOLE not in self.spells:
            failed = sums.failed[is_learnt & ~self.history.mask(self.set_aside())].sum()
            self.usual.learn(WHOLE, [float(failed / sums.requests.sum())])

    def keep_parts(self, is_kept: Array) -> None:
        """Forget everything about the parts whose column is not marked."""
        for part in self.history.parts_in(~is_kept):
            self.usual.forget(part)
            for by_part in (self.failures, self.suspects, self.standing, self.spells, self.runs.by_part):
                by_part.pop(part, None)
        self.history.keep_parts(is_kept)
