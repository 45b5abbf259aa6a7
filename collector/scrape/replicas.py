"""Tell apart the replicas whose metrics pages share one address, and keep a baseline for each (pure).

A load balancer lets its replicas respond in turn, and only the start time on a page shows whose it is. That time may be
missing, shared by two replicas, or waver in one. One process's counters never fall, however. So whenever a page is in
doubt, the scraper fetches several more at once (a *burst*), and sees whether counters fall under one start time.

For each page, the reader asks :class:`Replicas` in this order:

1. ``is_in_doubt`` says whether a burst is needed, and ``learn`` takes in that burst.
2. ``is_indistinct`` says whether the page cannot be counted. That is so for a while after several processes have shown
   one start time. Such replicas are called *confused*.
3. ``increases`` gives the page's new requests.
4. ``commit`` makes the page its replica's baseline, once they are stored.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from math import inf, isfinite
from typing import NamedTuple

from collector.scrape import deltas
from collector.scrape.exposition import ScrapedPage
from collector.scrape.processes import ProcessSnapshot, StartTime
from collector.scrape.websockets import without_websockets

INDISTINCT = "replicas_cannot_be_told_apart"
BURST_PAGES = 12
"""Two replicas that respond at random escape a burst of this many pages three times in a thousand."""
STEADY_PAGES = 30
"""After replicas were confused, counting resumes when no counter has fallen for this many pages."""
STRANGERS_MAX = 10
"""If this many pages in a row have a new start time, the start time identifies nothing."""
GONE_AFTER_SECONDS = 60.0
"""Counting also resumes when the confused replicas have not responded for this long, as after a deployment."""
FORGET_AFTER_SECONDS = 3600.0
"""A replica that has not responded for this long is forgotten."""
LEAP_MIN = 1000
"""Counters that more than double between two pages, and grow by this much, may be those of an older replica."""
WAVER_SECONDS_MAX = 2.5
WAVER_FRACTION_MAX = 0.005
"""One process's start time may waver by 0, 1 or 2 whole seconds, give or take this fraction of a second."""
JUMP_FACTOR = 10
"""Without a start time, a counter that grows this many times faster than any before may be from a standby server."""


class _Replica(NamedTuple):
    """One known process. ``page`` is its last stored page, from the time ``seen_at``.

    ``baseline`` has the values that its next page is compared with, including those of series that ``page`` lacks.
    """

    baseline: ScrapedPage
    page: ProcessSnapshot
    seen_at: float
    pages_to_skip: int = 0
    """The pages left until counting resumes, after several processes have shown this start time. Otherwise 0."""
    highest: float = 0.0
    """The highest sum of all counters that a page with this start time has had."""
    peak_rate: float | None = None
    """The fastest growth of a counter per second since the counters last fell, or None before two pages are compared."""
    is_resumed: bool = False
    """True if its baseline is from a checkpoint, and it has not been read since."""


class SavedReplica(NamedTuple):
    """A replica's state, saved across a restart. ``gone`` has the baseline's values that are not on ``page``."""

    page: ProcessSnapshot
    gone: dict[str, float]
    seen_at: float
    peak_rate: float | None


class Replicas:
    """The replicas behind one address, by start time."""

    def __init__(self, new_since: float = inf) -> None:
        """Count from zero any process that started after ``new_since``, because it cannot have been counted before."""
        self._known: dict[StartTime, _Replica] = {}
        self._aliases: dict[StartTime, StartTime] = {}
        """For each value of a wavering start time, the one under which its process is known."""
        self._last_scrape_at = new_since
        self._strangers = 0
        """The number of pages in a row whose start time was not known before."""
        self.series_returned_at = -inf
        """When a series was last back that its process had dropped from its page."""

    def saved(self) -> list[SavedReplica]:
        """Return the replicas whose baselines are exactly what the ledger has counted."""
        saved = []
        for replica in self._known.values():
            # A burst may have found a new process whose first page is not stored yet.
            is_stored = replica.baseline.counters.keys() >= replica.page.counters.keys()
            if is_stored and not replica.pages_to_skip and not replica.is_resumed:
                shown = replica.page.counts.counters
                gone = {name: value for name, value in replica.baseline.counters.items() if shown.get(name) != value}
                saved.append(SavedReplica(replica.page, gone, replica.seen_at, replica.peak_rate))
        return saved

    def resume(self, saved: SavedReplica) -> None:
        """Take over a replica from before a restart."""
        baseline = ScrapedPage(counters=saved.page.counts.counters | saved.gone)
        self._known[saved.page.start] = _Replica(
            baseline=baseline, page=saved.page, seen_at=saved.seen_at, peak_rate=saved.peak_rate, is_resumed=True
        )

    def is_resumed(self, page: ProcessSnapshot) -> bool:
        """Return True if this is the first page of a replica from before a restart."""
        replica = self._replica_of(page)
        return replica is not None and replica.is_resumed

    def is_indistinct(self, page: ProcessSnapshot) -> bool:
        """Return True if the page may be another replica's than its baseline, so that nothing can be counted."""
        replica = self._replica_of(page)
        recent = self._last_scrape_at - GONE_AFTER_SECONDS
        confused = (known for known in self._known.values() if known.pages_to_skip)
        if any(known is replica or known.seen_at > recent for known in confused):
            return True
        if replica is None:
            return self._strangers >= STRANGERS_MAX
        return _is_another_process(replica.page, page) or _is_back_after_failover(replica, page)

    def is_in_doubt(self, page: ProcessSnapshot) -> bool:
        """Return True if a burst is needed before the page is counted: it is a new replica's, or counters jumped."""
        replica = self._replica_of(page)
        is_odd = replica is None or _has_fallen(replica.page, page) or _is_leap(replica.baseline, page.counts.total)
        return (is_odd or self.is_resumed(page)) and not self.is_indistinct(page)

    def learn(self, pages: Sequence[ProcessSnapshot], at: float) -> None:
        """Learn the replicas from pages that were fetched one right after the other."""
        for page in pages:
            if self._replica_of(page) is None:
                wavering = (start for start in self._known if self._is_wavering(start, page.start, pages))
                if known_start := next(wavering, None):
                    self._aliases[page.start] = known_start
                else:
                    baseline = self._baseline_for(page) or page.counts
                    self._known[page.start] = _Replica(baseline=baseline, page=page, seen_at=at)
        for start in {self._key(page) for page in pages}:
            if _are_several(self._known[start].page, [page for page in pages if self._key(page) == start]):
                self._known[start] = self._known[start]._replace(seen_at=at, pages_to_skip=STEADY_PAGES)
        self._last_scrape_at = at

    def increases(self, page: ProcessSnapshot, at: float) -> dict[str, int]:
        """Return each sample's increase since the last stored page of the same replica, or none if that is unsure."""
        if (replica := self._replica_of(page)) and _may_be_standby(replica, page, at):
            return {}
        increases = deltas.increases(self._baseline_for(page), page.counts)
        # A replica with an empty baseline has just started, and counts from zero.
        ended_before = replica.page.ended_websockets if replica and replica.baseline.counters else {}
        return without_websockets(increases, ended_before, page.ended_websockets)

    def counted_since(self, page: ProcessSnapshot, at: float) -> float:
        """Return when the page's increases began: at its replica's last stored page, or at a new replica's start."""
        replica = self._replica_of(page)
        # A newly started replica that ``learn`` has just added has ``seen_at == at`` and an empty baseline.
        if replica is not None and (replica.seen_at != at or replica.baseline.counters):
            return min(replica.seen_at, at)  # the clock may have been set back
        return page.started_at or at

    def last_timestamps(self, page: ProcessSnapshot) -> dict[str, float]:
        """Return the timestamps on the last stored page of the same replica."""
        replica = self._replica_of(page)
        return replica.page.timestamps if replica else {}

    def commit(self, page: ProcessSnapshot, at: float) -> None:
        """Make the page its replica's baseline, once its increases are stored."""
        replica = self._replica_of(page)
        is_indistinct = self.is_indistinct(page)

        # Each page shortens the wait of confused replicas, unless it shows the confusion again.
        pages_to_skip = max(0, replica.pages_to_skip - 1) if replica else 0
        if is_indistinct and replica and (_has_fallen(replica.page, page) or _is_back_after_failover(replica, page)):
            pages_to_skip = STEADY_PAGES
        was_known = replica is not None and replica.seen_at < at  # ``learn`` may have added it in this very scrape
        self._strangers = 0 if was_known else self._strangers + 1

        # An indistinct page takes nothing over from the old baseline, which may be another process's.
        old_baseline = _without_expired(replica, page) if replica and not is_indistinct else None
        baseline = deltas.next_baseline(old_baseline, page.counts)
        if replica and not is_indistinct and _returned_series(replica, page):
            self.series_returned_at = at
        highest = max(replica.highest if replica else 0.0, page.counts.total)
        peak_rate = _peak_rate(replica, page, at) if replica else None
        self._known[self._key(page)] = _Replica(
            baseline=baseline, page=page, seen_at=at, pages_to_skip=pages_to_skip, highest=highest, peak_rate=peak_rate
        )

        # If the confused start times were taken for one that wavers, they are two replicas' after all. Forgetting the
        # process also drops its aliases below, so the next burst learns both.
        if pages_to_skip and self._key(page) in self._aliases.values():
            del self._known[self._key(page)]
        self._known = {key: known for key, known in self._known.items() if at - known.seen_at < FORGET_AFTER_SECONDS}
        self._aliases = {alias: key for alias, key in self._aliases.items() if key in self._known}
        self._last_scrape_at = at

    def _key(self, page: ProcessSnapshot) -> StartTime:
        return self._aliases.get(page.start, page.start)

    def _replica_of(self, page: ProcessSnapshot) -> _Replica | None:
        return self._known.get(self._key(page))

    def _is_wavering(self, known: StartTime, new: StartTime, pages: Sequence[ProcessSnapshot]) -> bool:
        """Return True if both start times seem to be one process's.

        Linux's boot time, from which Go computes the start, wavers by whole seconds. Others subtract the uptime from
        the clock, which wavers by milliseconds.
        """
        distance = abs(known.at - new.at)
        is_close = distance < WAVER_SECONDS_MAX and abs(distance - round(distance)) < WAVER_FRACTION_MAX
        if known.labels != new.labels or not is_close:
            return False
        theirs = [page for page in pages if self._key(page) in (known, new)]
        last = self._known[known].page
        if not any(page is last for page in pages):  # it is from before the burst
            theirs.insert(0, last)
        return _never_fall(theirs)

    def _baseline_for(self, page: ProcessSnapshot) -> ScrapedPage | None:
        """Return the counts to compare the page with, or None if its values are only a baseline.

        A process that started after the last scrape began at zero. If a known process has none of its previous
        counters, a label was added to them all, and their values are not new requests.
        """
        replica = self._replica_of(page)
        if replica is None:
            return ScrapedPage() if page.started_at > self._last_scrape_at else None
        before = replica.baseline.counters
        is_relabelled = before and before.keys().isdisjoint(page.counts.counters)
        return None if is_relabelled else _without_expired(replica, page)


def _returned_series(replica: _Replica, page: ProcessSnapshot) -> list[str]:
    """Return the samples that the last page lacked, and that an earlier one had with requests."""
    known = replica.baseline.counters
    last = replica.page.counts.counters
    if len(known) <= len(last):  # none has vanished
        return []
    return [name for name in known.keys() - last.keys() if known[name] and name in page.counts.counters]


def _without_expired(replica: _Replica, page: ProcessSnapshot) -> ScrapedPage:
    """Return the baseline, with zero for each series that is back lower: its exporter had forgotten it."""
    known = replica.baseline.counters
    expired = {name: 0.0 for name in _returned_series(replica, page) if page.counts.counters[name] < known[name]}
    return replace(replica.baseline, counters=known | expired) if expired else replica.baseline


def _has_fallen(before: ProcessSnapshot, after: ProcessSnapshot) -> bool:
    """Return True if a counter is lower. The CPU time tells apart replicas that serve equally many requests."""
    return after.cpu_seconds < before.cpu_seconds or deltas.has_lower_counter(before.counts, after.counts)


def may_be_one_process(pages: Sequence[ProcessSnapshot]) -> bool:
    """Return True if no counter falls or vanishes in pages that were fetched one right after the other."""
    keeps_series = all(before.counters.keys() <= after.counters.keys() for before, after in pairwise(pages))
    return keeps_series and _never_fall(pages)


def _never_fall(pages: Sequence[ProcessSnapshot]) -> bool:
    return not any(_has_fallen(before, after) for before, after in pairwise(pages))


def _are_several(stored: ProcessSnapshot, burst: Sequence[ProcessSnapshot]) -> bool:
    """Return True if counters fall or flicker within a burst, or if they fell before it and are back at once."""
    is_back = _has_fallen(stored, burst[0]) and not _has_fallen(stored, burst[-1])
    return is_back or not _never_fall(burst) or _flickers(burst)


def _flickers(burst: Sequence[ProcessSnapshot]) -> bool:
    """Return True if a series vanishes more than once within a burst. One that has merely expired does so once."""
    vanished = [name for before, after in pairwise(burst) for name in before.counters.keys() - after.counters.keys()]
    return len(vanished) > len(set(vanished))


def _is_leap(baseline: ScrapedPage, total: float) -> bool:
    """Return True if ``total`` is over twice the sum of the baseline's counters, and over ``LEAP_MIN`` above it."""
    before = baseline.total
    return total - before > max(before, LEAP_MIN)


def _is_back_after_failover(replica: _Replica, page: ProcessSnapshot) -> bool:
    """Return True if the counters leap back to where they were before a seeming restart, which was a failover.

    For example, their sum goes from 90,000 to 40 when a standby takes over, and to 90,010 when the first server is
    back.
    """
    return _is_leap(replica.baseline, replica.highest) and page.counts.total >= replica.highest


def _growth(before: ProcessSnapshot, after: ProcessSnapshot) -> dict[str, float]:
    """Return the change of each counter that has a value on both pages."""
    changes = ((name, after.counters.get(name, inf) - value) for name, value in before.counters.items())
    return {name: change for name, change in changes if isfinite(change)}


def _peak_rate(replica: _Replica, page: ProcessSnapshot, at: float) -> float | None:
    """Return the replica's peak rate with this page. A jump raises it too, so that a lasting surge is counted."""
    has_same_samples = bool(page.timestamps) and page.timestamps == replica.page.timestamps
    # The rate is needed only without a start time, and can be measured only from newer samples.
    if page.started_at or at <= replica.seen_at or has_same_samples:
        return replica.peak_rate
    changes = _growth(replica.page, page).values()
    if min(changes, default=0.0) < 0:
        return None
    return max(replica.peak_rate or 0.0, max(changes, default=0.0) / (at - replica.seen_at))


def _may_be_standby(replica: _Replica, page: ProcessSnapshot, at: float) -> bool:
    """Return True if a page without a start time may hold the lifetime totals of another process.

    Lower counts may be a standby's as well as a restart's. For higher counts only the largest counter is examined,
    because a sudden surge of failures must be counted.
    """
    if page.started_at or not (growth := _growth(replica.page, page)):
        return False
    if min(growth.values()) < 0:
        return True
    if replica.peak_rate is None:
        return False
    plausible = JUMP_FACTOR * max(replica.peak_rate, 1.0) * (at - replica.seen_at)
    largest_counter = max(growth, key=replica.page.counters.__getitem__)
    return growth[largest_counter] > max(plausible, LEAP_MIN)


def _is_another_process(before: ProcessSnapshot, after: ProcessSnapshot) -> bool:
    """Return True if most counters fell although nothing suggests a restart.

    Both pages have the same start time, if any, and a restart would have changed it. Without a start time, a fall to
    half or less is taken for a restart.
    """
    if not deltas.has_restarted(before.counts, after.counts):
        return False
    return bool(after.started_at) or 2 * sum(after.counters.values()) > sum(before.counters.values())
