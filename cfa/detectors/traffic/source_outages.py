"""Give each failure of one source its outage, so that no failed request is in two of them (pure).

A part's outage has that part's failed requests. The outage of the whole has all others of its time, and *names* the
parts with the most. If more parts fail by themselves than can have an outage each, it takes in that *crowd* as well.

To name a part is to record its own downtime too. An outage's *settled* time is final, and the rest is measured again at
each tick.
"""

from collections.abc import Sequence
from typing import NamedTuple

import msgspec
import numpy as np

from cfa.detectors.traffic.count_table import Array, CountTable
from cfa.detectors.traffic.failure import Failure
from cfa.detectors.traffic.outage import Cost, OutageCounts, TrafficOutage
from cfa.detectors.traffic.recent_counts import KEPT_SECONDS
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.source import SourceTraffic
from cfa.detectors.traffic.subjects import Subjects

STRAY_FRACTION = 0.1
from fivenines_core.model.spans import Span, Stretch, added_up, stretches_between
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import UNSPLIT, TrafficSource

MAX_PART_OUTAGES = 32
MAX_NAMED_PARTS = 256
MIN_FAILURES_TO_NAME = 3
REACH_SECONDS = 3_900.0
"""An outage is dated back at most this far. Older counts are too coarse, and stay scattered failures in no outage."""
RETRY_FACTOR = 1.5
MIN_RETRIED_SECONDS = 3.0
"""A blip is recorded if retries raised the requests by ``RETRY_FACTOR``, and would overstate it by this much.

Without a record, each retry would count as a failed request of its own.
"""


class EndedOutage(NamedTuple):
    """The subject and times of a recorded outage, kept so that later ones do not charge it again."""

    subject: str
    since: Timestamp
    until: Timestamp
    latest_stretches: tuple[Stretch, ...] = ()


class SourceOutages(msgspec.Struct):
    """The outages of one source."""

    source: TrafficSource
    open: dict[str, TrafficOutage] = {}
    ended: list[EndedOutage] = []
    crowd_size: int = 0

    # --- Which outages there are ---

    def assign(self, subjects: Subjects, table: CountTable) -> dict[str, list[Failure]]:
        """Return the subjects that are to have an outage, each with the failures that it is about."""
        of_parts = {part: failure for part, failure in subjects.failures.items() if part != WHOLE}
        # While there is a crowd, further parts join it. Those that have an outage already keep it.
        has_room = len(of_parts) <= MAX_PART_OUTAGES and not self.crowd_size
        assigned = {part: [failure] for part, failure in of_parts.items() if has_room or part in self.open}
        of_whole = [failure for subject, failure in subjects.failures.items() if subject not in assigned]
        self.crowd_size = len(of_parts) - len(assigned)
        if of_whole:
            return assigned | {WHOLE: of_whole}

        suspects = {part: [suspect] for part, suspect in subjects.suspects.items() if part != WHOLE}
        if len(assigned) + len(suspects) <= MAX_PART_OUTAGES:
            assigned = suspects | assigned
        # The whole may be suspected only because of the parts that are.
        if whole := subjects.suspects.get(WHOLE):
            rest = table.together(subjects.in_whole(table) & ~subjects.history.mask(assigned))
            if rest.between(whole.counted.since, whole.counted.until).share > whole.healthy_share:
                assigned[WHOLE] = [whole]
        return assigned

    def follow(
        self, service: str, subject: str, failures: Sequence[Failure], source: SourceTraffic, now: float
    ) -> TrafficOutage:
        """Open or prolong a subject's outage."""
        began_at = min(failure.counted.first_failing[0] for failure in failures)
        until = max(failure.counted.last_failing[1] for failure in failures)
        since = max(began_at, now - REACH_SECONDS, self._recorded_until(subject))
        if subject not in self.open:
            self.open[subject] = TrafficOutage(
                id=f"{now:.3f} {self.source} {service}/{subject}",
                service=service,
                source=self.source,
                subject=subject,
                failing=(began_at, until),
                since=since,
                settled=Cost(since),
                cost=Cost(since),
                knows_parts=knows_parts(source),
                is_lone_client=False,
            )
        outage = self.open[subject]
        # A suspect is dated by its last half minute. If it proves older, move the start unless time is settled.
        if since < outage.since == outage.settled.until:
            outage.since = since
            outage.settled = Cost(since)
        outage.failing = (min(outage.failing[0], began_at), max(outage.until, until))
        outage.is_ongoing = any(failure.is_failing for failure in failures)
        outage.is_due |= any(failure.is_due for failure in failures)
        outage.is_notable |= subject in source.subjects.failures or any(map(_is_retried, failures))
        if subject == WHOLE and (WHOLE in source.subjects.failures or not self.crowd_size):
            outage.is_limited_to_parts = False
        return outage

    def _recorded_until(self, subject: str) -> float:
        """Return the time up to which other outages have taken a subject's failed requests for good."""
        times = [each.until for each in self.ended if each.subject in (subject, WHOLE)]
        whole = self.open.get(WHOLE)
        if subject != WHOLE and whole and whole.settled.until > whole.since:
            times.append(whole.settled.until)
        return max(times, default=NEVER)

    def close(self, subject: str) -> TrafficOutage | None:
        """End a subject's outage, and return it if it is to be put on record."""
        outage = self.open.pop(subject)
        outage.is_ongoing = False
        if not (outage.is_due or outage.is_notable):
            return None
        until = outage.cost.until
        self.ended = [each for each in self.ended if each.until > until - REACH_SECONDS]
        if until > outage.since:
            latest = stretches_between(outage.cost.overall.stretches, until - KEPT_SECONDS, until)
            self.ended.append(EndedOutage(subject, outage.failing[0], until, tuple(latest)))
        return outage

    def latest_downtime(self, subject: str, now: float) -> list[Stretch]:
        """Return the service's recent downtime from a subject's outages, or from all outages if it has none."""
        by_subject = [(each.subject, each.latest_stretches) for each in self.ended if each.until > now - KEPT_SECONDS]
        by_subject += [(each.subject, each.cost.overall.stretches) for each in self.open.values()]
        chosen = [each for each in by_subject if each[0] == subject] or by_subject
        return added_up(stretch for _, stretches in chosen for stretch in stretches if stretch.end > now - KEPT_SECONDS)

    # --- Their counts ---

    def counts_of(self, outage: TrafficOutage, subjects: Subjects, table: CountTable) -> OutageCounts:
        """Return the counts of an outage's unsettled time."""
        rows = _rows_in(table, (outage.settled.until, outage.until))
        columns = subjects.history.columns
        all_requests = table.requests.sum(axis=1)[rows]
        if outage.subject != WHOLE:
            own = CountTable(*(values[rows] for values in table.select(columns[outage.subject])))
            return OutageCounts(own, all_requests, {outage.subject: own})

        # The whole gets the failed requests that no part's outage has taken. ``rest`` is a copy.
        rest = CountTable(*(values[rows] for values in table))
        taken = [(each.subject, each.failing) for each in self.open.values()]
        taken += [(each.subject, (each.since, each.until)) for each in self.ended]
        for part, span in taken:
            if part in columns:
                rest.failed[_rows_in(rest, span), columns[part]] = 0
        named = _parts_to_name(outage, subjects, rest)
        return OutageCounts(rest.together(), all_requests, {part: rest.select(columns[part]) for part in named})


def knows_parts(source: SourceTraffic) -> bool:
    """Return whether a source tells tenants or routes apart."""
    return bool(source.part_label) or any(part != UNSPLIT for part in source.subjects.history.columns)


def _rows_in(table: CountTable, span: Span) -> Array:
    since, until = span
    rows: Array = (table.until > since) & (table.since < until)
    return rows


def _parts_to_name(whole: TrafficOutage, subjects: Subjects, counts: CountTable) -> list[str]:
    """Return the parts that are named already, and then those with the most failed requests."""
    history = subjects.history
    named = [part for part in whole.settled.parts if part in history.columns]
    failed = counts.failed.sum(axis=0)
    requests = counts.requests.sum(axis=0)
    # A part's failures are stray if its failed share is far below that of all parts. Both sides are multiplied out.
    is_stray = failed * requests.sum() < STRAY_FRACTION * failed.sum() * requests
    is_new = (failed >= MIN_FAILURES_TO_NAME) & ~is_stray & ~history.mask([*named, UNSPLIT])
    if whole.is_limited_to_parts:
        is_new &= history.mask(subjects.failures)
    candidates = history.parts_in(is_new)
    worst_first = np.argsort(-failed[is_new], kind="stable")
    room = MAX_NAMED_PARTS - len(whole.settled.parts)
    return named + [candidates[index] for index in worst_first[:room].tolist()]


def _is_retried(failure: Failure) -> bool:
    counted = failure.counted
    if not failure.usual_per_second or counted.per_second < RETRY_FACTOR * failure.usual_per_second:
        return False
    # Compare the downtime that the failed requests amount to at the usual rate, and at the rate with the retries.
    return counted.bad / failure.usual_per_second - counted.bad / counted.per_second >= MIN_RETRIED_SECONDS
