"""Keep each source's latest tallies, which no snapshot saves, and compare those from the time of a failure (pure).

A *tally* counts some requests by the values of their fields, such as the route and the server. A *round* is the time
in which every server delivers one. It is taken to be the longest time that a tally covers.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import NamedTuple

from cfa.detectors.leads.comparison import compare
from fivenines_core.model.spans import Span
from fivenines_core.wire.categories import Source
from fivenines_core.wire.leads import FieldTally, Lead, Leads
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import FeedEntry

KEPT_SECONDS = 1_800
KEPT_ROWS = 15_000
ENOUGH_FAILURES = 200
ENOUGH_BY_SECONDS = {20: ENOUGH_FAILURES, 45: 50}
"""The cause may change, so older tallies are left out once the newer ones have enough failures.

With 200 newer failures, a tally is left out if it is more than a round and 20 seconds old. With 50, it is 45 seconds.
"""
LEAST_FAILURES = 5
BEYOND_TIMING_FACTOR = 10
"""A lead that fails this many times as often as the other requests is not put down to the timing of the tallies."""


class _Received(NamedTuple):
    at: float
    covered_seconds: float
    tally: FieldTally


class _OfSource:
    def __init__(self) -> None:
        self.received: deque[_Received] = deque()
        self._rows = 0

    def add(self, new: _Received) -> None:
        self.received.append(new)
        self._rows += len(new.tally.rows)
        # A tally from the future is from before the clock was set back.
        while self.received and (self._rows > KEPT_ROWS or not 0 <= new.at - self.received[0].at <= KEPT_SECONDS):
            self._rows -= len(self.received.popleft().tally.rows)


class RecentTallies:
    """The tallies of all services, by the time of their arrival. Their writers' clocks may be wrong."""

    def __init__(self) -> None:
        self._sources: defaultdict[tuple[str, Source], _OfSource] = defaultdict(_OfSource)

    def ingest(self, entry: FeedEntry, at: float) -> None:
        """Take in the tallies of an entry, whose counts are all of one source."""
        if not entry.by_part:
            return
        series = entry.by_part[0].series
        covered_seconds = max(parts.covered_seconds for parts in entry.by_part)
        for tally in entry.tallies:
            self._sources[series.resource, series.source].add(_Received(at, covered_seconds, tally))

    def covered_seconds(self, service: str, source: Source) -> float:
        """Return how much time a source's latest tally covers."""
        received = self._sources[service, source].received
        return received[-1].covered_seconds if received else 0.0

    def leads(
        self, service: str, source: Source, time: Span, is_wanted: Callable[[str], bool], began_by: float = NEVER
    ) -> Leads | None:
        """Compare the requests of the wanted parts that arrived in a time. Return None if too few have failed.

        Tallies from before ``began_by`` may include healthy time, so leads that this could explain are left out.
        """
        chosen = list(_latest(self._sources[service, source].received, time, is_wanted))
        if sum(map(_failures, chosen)) < LEAST_FAILURES:
            return None
        since = min(each.at - each.covered_seconds for each in chosen)
        tallies = [each.tally for each in chosen]
        leads = compare(tallies, (since, chosen[0].at))
        if since >= began_by:
            return leads
        found = takewhile(lambda lead: not _may_come_from_timing(lead, tallies), leads.found)
        return replace(leads, found=tuple(found))


def _may_come_from_timing(lead: Lead, tallies: Sequence[FieldTally]) -> bool:
    """Return whether other servers may only look better because more of their counts lie before the failure."""
    for tally in tallies:
        if lead.field in tally.fields:
            column = tally.fields.index(lead.field)
            if len({row.values[column] for row in tally.rows}) > 1:
                return False  # several values share a tally, so they were counted over the same time
    return lead.failed_share < BEYOND_TIMING_FACTOR * lead.others_failed_share


def _latest(received: Sequence[_Received], time: Span, is_wanted: Callable[[str], bool]) -> Iterator[_Received]:
    """Yield the tallies that arrived in ``time``, newest first and with only the wanted rows, until they suffice."""
    since, until = time
    in_time = [each for each in received if since < each.at <= until]
    round_seconds = max((each.covered_seconds for each in in_time), default=0)
    failures = 0
    for each in reversed(in_time):
        age = in_time[-1].at - each.at - round_seconds
        if any(age > seconds and failures >= enough for seconds, enough in ENOUGH_BY_SECONDS.items()):
            return
        own = each._replace(
            tally=replace(each.tally, rows=tuple(row for row in each.tally.rows if is_wanted(row.part)))
        )
        failures += _failures(own)
        yield own


def _failures(received: _Received) -> int:
    return sum(row.failed for row in received.tally.rows)
