"""Apply the paging rule to one source's counts, and give each new failure to the right series (pure).

A series is a part, or the *whole*: the service without the parts that fail by themselves. ``Search.run`` decides which
of them gets a failure. A series that fails, but not yet often or long enough, is only a *suspect*.

The rule is applied to several *windows*, from the last 30 seconds to the last hour. ``WINDOWS`` has the shortest first,
so ``is_met.argmax()`` is the shortest in which a series meets the rule. Tables and masks have a column for each part.
"""

from math import inf
from typing import NamedTuple

import numpy as np

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from cfa.detectors.traffic.failures import course
from cfa.detectors.traffic.failures.dating import date, date_by_late_counts, lasted_seconds, lost_seconds, trace_back
from cfa.detectors.traffic.failures.failure import OpenFailure
from cfa.detectors.traffic.failures.paging_rule import LEAST_FAILURES, PagingRule, Verdicts
from cfa.detectors.traffic.failures.splitting import parts_leaving_whole
from cfa.detectors.traffic.failures.standing_out import Candidates
from cfa.detectors.traffic.failures.tick import Tick
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums
from cfa.detectors.traffic.model.report import WHOLE
from cfa.detectors.traffic.model.thresholds import TELLING_FAILURES
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.paging_limits import HOUR, SHORTEST, WINDOWS
from cfa.statistics.shares import is_clearly_worse
from fivenines_core.model.late_counts import GAP_SECONDS
from fivenines_core.wire.traffic import UNSPLIT


class _FailingCandidate(NamedTuple):
    """A series that meets the rule or is suspected. ``is_met`` and ``limits`` have a value for each window.

    A part ``stands_out`` if it fails by itself rather than like the others, and ``of_others`` is then their share.
    """

    part: str
    is_met: Array
    limits: Array
    is_suspected: bool
    stands_out: bool = True
    of_others: float = 0.0


class Search:
    """The search for new failures in the windows that end with a tick's table. It changes ``tracked``.

    With ``is_over``, the table is that of a time that has passed, so a failure need not go on.
    """

    def __init__(self, tracked: TrackedParts, tick: Tick, *, is_over: bool = False) -> None:
        self._tracked = tracked
        self._history = tracked.history
        self._tick = tick
        self._is_over = is_over
        self._end = tick.end
        self._aligned = tick.aligned(tick.table, self._end)
        """The counts that the rule judges. Those of a writer that is a little behind are moved up to the end."""
        self._rule = PagingRule(tick.policy, self._aligned.together(), tracked.usual_share(WHOLE), self._end)
        self._in_whole = tracked.in_whole(tick.table)

    def run(self) -> None:
        """Judge the parts that stand out, then the whole without them, and then the other parts."""
        failures = self._tracked.failures
        # These series are not in the whole's failure. A part that gets a failure later on must be taken out of that.
        outside_whole = set(failures)
        candidates = self._failing_parts()

        # 1. A part that is clearly worse than the others fails by itself, and leaves the whole.
        for candidate in candidates:
            if candidate.stands_out:
                self._open(candidate)
        self._in_whole = self._tracked.in_whole(self._tick.table)

        # 2. What is left of the service may fail too. A new failure of the whole has never included those parts.
        of_whole = self._aligned.together(self._in_whole)
        if WHOLE not in failures:
            verdicts = self._rule.judge_whole(of_whole)
            self._open(_candidate(WHOLE, verdicts, index=0))
            outside_whole = set(failures)

        # 3. The other failing parts share that failure. If the whole is healthy, they need their own.
        alike = [each for each in candidates if not each.stands_out and each.is_met.any()]
        if whole := failures.get(WHOLE):
            whole.parts.update(each.part for each in alike if each.part not in whole.spared)
            for part in parts_leaving_whole(whole, self._tracked, self._tick):
                self._split_off(part, whole)
            if departed := failures.keys() - outside_whole:
                self._take_out_of_whole(whole, departed)
        elif WHOLE not in self._tracked.suspects:
            for candidate in alike:
                if WHOLE not in failures:  # an earlier candidate may have opened it
                    self._open(self._or_whole(candidate, of_whole))

    # --- The rule ---

    def _failing_parts(self) -> list[_FailingCandidate]:
        table = self._aligned
        has_enough = table.between(self._end - WINDOWS[HOUR].seconds, inf).failed >= LEAST_FAILURES
        has_just_failed = table.between(self._end - WINDOWS[SHORTEST].seconds, inf).failed > 0
        # ``UNSPLIT`` is the only part of a service that is not divided, and is judged as the whole.
        is_tested = has_enough & has_just_failed & ~self._history.mask([*self._tracked.failures, UNSPLIT])
        if not is_tested.any():
            return []
        parts = self._history.parts_in(is_tested)
        usual = np.array([self._tracked.usual_share(part) for part in parts])
        verdicts = self._rule.judge_parts(table.select(is_tested), usual)
        indexes = np.flatnonzero(verdicts.is_met.any(axis=0) | verdicts.is_suspected).tolist()
        return self._compared([_candidate(parts[index], verdicts, index) for index in indexes])

    def _compared(self, candidates: list[_FailingCandidate]) -> list[_FailingCandidate]:
        """Find out which parts stand out, each in the shortest window in which it fails."""
        if not candidates:
            return []
        columns = np.array([self._history.columns[each.part] for each in candidates])
        since = np.array([self._end - WINDOWS[each.is_met.argmax()].seconds for each in candidates])
        compared = Candidates(self._aligned, columns, self._in_whole)
        stands_out, of_others = compared.compare(since, self._end)
        of_others[~stands_out] = 0.0
        # A muted part always gets its own failure, so that its mute can apply to it.
        stands_out |= self._history.mask(self._tracked.muted)[columns]
        if whole := self._tracked.failures.get(WHOLE):
            # A part that worked during the whole's failure, and fails only now, stands out too. If four shards of five
            # are down and the fifth follows, that is news, although it is no worse than they are.
            has_shared_it = self._history.mask(whole.parts)[columns]
            stands_out |= compared.were_spared(whole.began_by + WINDOWS[SHORTEST].seconds, since) & ~has_shared_it
        return [
            each._replace(stands_out=bool(stands_out[index]), of_others=float(of_others[index]))
            for index, each in enumerate(candidates)
        ]

    def _or_whole(self, candidate: _FailingCandidate, whole: CountTable) -> _FailingCandidate:
        """Return the whole in place of a part that is only the first to meet the rule, and otherwise the part.

        That is judged by the other parts' share in the last third of the part's window. The share must reach one of
        the whole's limits, and must not be clearly below the part's limit. The whole then gets the highest limit that
        it reaches.
        """
        window = candidate.is_met.argmax()
        span = (self._end - WINDOWS[window].seconds / 3, self._end)
        column = self._history.columns[candidate.part]
        own = self._aligned.select(column).between(*span) if self._in_whole[column] else RequestSums()
        of_whole = whole.between(*span)
        share_of_others = RequestSums(of_whole.requests - own.requests, of_whole.failed - own.failed).share
        limits = self._rule.judge_whole(whole).limit[:, 0]
        if share_of_others < limits.min() or is_clearly_worse(candidate.limits[window], share_of_others):
            return candidate
        highest_reached = limits[limits <= share_of_others].max()
        return candidate._replace(part=WHOLE, limits=np.full_like(limits, highest_reached))

    def _open(self, candidate: _FailingCandidate) -> None:
        """Open a failure if the counts of a window prove that it has lasted, and goes on. Otherwise it is a suspect."""
        counts = self._counts_of(candidate.part)
        for window in np.flatnonzero(candidate.is_met).tolist():
            failure = self._dated(candidate, counts, window)
            if failure and self._has_lasted(failure, counts):
                self._add(candidate.part, failure)
                return
        if candidate.is_suspected and (suspect := self._dated(candidate, counts, SHORTEST)):
            course.follow(suspect, counts, self._tick)
            self._tracked.suspects[candidate.part] = suspect

    def _has_lasted(self, failure: OpenFailure, counts: CountTable) -> bool:
        seconds = lasted_seconds(failure, counts, self._tick)
        if self._is_over:  # even a count that spans missed samples shows how long it was down
            return max(seconds, lost_seconds(failure, counts)) >= self._tick.policy.wait_seconds
        has_failed_in_tick = failure.failed_at == self._tick.at
        if not has_failed_in_tick or seconds < TRAFFIC_WAIT_SECONDS:
            return False
        # A backlog may bring an outage together with its end. That pages nobody, and is left to ``late_outages``.
        course.follow(failure, counts, self._tick)
        return failure.is_failing or not self._tracked.late_since

    def _dated(self, candidate: _FailingCandidate, counts: CountTable, window: int) -> OpenFailure | None:
        """Return a new failure with its start and totals. It has ``failed_at`` only if the new counts fail too."""
        usual_share = float(np.nan_to_num(self._tracked.usual_share(candidate.part)))
        failure = OpenFailure(found_at=self._tick.at, limit=float(candidate.limits[window]), usual_share=usual_share)
        if not date(failure, counts, self._earliest_start(window), candidate.of_others):
            return None
        if failure.failed_by >= self._tick.new_until:
            failure.failed_at = self._tick.at
        return failure

    def _earliest_start(self, window: int) -> float:
        """Return the earliest start of a new failure: about one window before the counts that have not been judged."""
        table = self._tick.table
        judged_until = min(self._end - TICK_SECONDS, self._tick.new_since)
        # A recent count that spans missed samples is included, since it may prove a failure only with the new ones.
        is_recent = table.until >= judged_until - TICK_SECONDS
        is_across_gap = table.until - table.since > GAP_SECONDS
        judged_until = table.since[is_recent & is_across_gap].min(initial=judged_until)
        return float(judged_until - WINDOWS[window].seconds - TICK_SECONDS - self._tick.sample_seconds)

    def _add(self, part: str, failure: OpenFailure) -> None:
        counts = self._counts_of(part)
        if self._tracked.late_since:
            date_by_late_counts(failure, counts, self._tracked.late_since)
        trace_back(failure, counts)
        self._tracked.note_rates_before(part, failure, self._tick.table)
        course.follow(failure, counts, self._tick)
        self._tracked.failures[part] = failure
        self._tracked.suspects.pop(part, None)

    def _counts_of(self, part: str) -> CountTable:
        return self._tracked.counts_of(part, self._tick.table, self._in_whole)

    # --- Parts that leave a failure of the whole ---

    def _split_off(self, part: str, whole: OpenFailure) -> None:
        """Give a part a failure of its own, which takes over the state of the whole's."""
        counts = self._counts_of(part)
        usual_share = self._tracked.usual_share(part)
        limits = self._rule.judge_parts(counts.as_column(), np.array([usual_share])).limit
        # The limit is at most the part's own share, or its new failure could count as healthy at once.
        limit = min(float(limits[SHORTEST, 0]), float(counts.between(whole.began_after, inf).share))
        failure = OpenFailure(found_at=whole.found_at, limit=limit, failed_at=whole.failed_at, is_due=whole.is_due)
        failure.good_before = whole.good_before
        if date(failure, counts, whole.began_after):
            self._add(part, failure)

    def _take_out_of_whole(self, whole: OpenFailure, departed: set[str]) -> None:
        """Take parts out of a failure of the whole. If nothing is left of it, it was theirs all along."""
        failures = self._tracked.failures
        self._in_whole = self._tracked.in_whole(self._tick.table)
        counts = self._counts_of(WHOLE)
        rest = counts.rows(whole.covers(counts)).total()
        does_rest_fail = rest.failed >= TELLING_FAILURES and rest.share > whole.healthy_share
        if does_rest_fail:
            # Only the parts that have shared the whole's failure from its start inherit it. One that has done clearly
            # better since then has a new failure, with a wait of its own.
            heirs = {part for part in departed & whole.parts if failures[part].worked_at < whole.traced_to}
            whole.parts -= departed
            whole.counted = rest
        else:
            heirs = departed
            del failures[WHOLE]
        for part in heirs:
            # These parts inherit the whole's failure. They do not wait for ``page_after`` again, and they take over its
            # start unless they have worked since then.
            failures[part].is_due |= whole.is_due
            if failures[part].worked_at < whole.traced_to:
                failures[part].traced_to = min(failures[part].traced_to, whole.traced_to)


def _candidate(part: str, verdicts: Verdicts, index: int) -> _FailingCandidate:
    return _FailingCandidate(
        part, verdicts.is_met[:, index], verdicts.limit[:, index], bool(verdicts.is_suspected[index])
    )
