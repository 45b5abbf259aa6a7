"""Remember when a service's outages paged, so that their failed requests are no standing errors (pure).

A source settles only its own failures. It may also count failed requests in an outage that the checks or the other
source have paged for, and that was too short or too mild for it. The paging rule must go on seeing those, so that
several such outages add up. They are therefore left out only here.
"""

from collections import defaultdict
from collections.abc import Sequence
from math import inf

import msgspec

from cfa.detectors.traffic.counts.history import CountHistory
from cfa.detectors.traffic.counts.runs import RunOfFailures
from cfa.detectors.traffic.counts.settled import Settled, SettledTimes
from cfa.detectors.traffic.failures.source import Sources
from cfa.detectors.traffic.failures.tracked_parts import TrackedParts
from cfa.detectors.traffic.model.count_table import CountTable
from cfa.detectors.traffic.model.report import WHOLE
from fivenines_core.model.spans import Span, clip, insert
from fivenines_core.model.time_units import DAY_SECONDS

MARGIN_SECONDS = 60.0
"""Requests may fail so long before the first probe does, and be counted so long after the recovery."""


class PagedTimes(msgspec.Struct):
    """The times of the last day's outages, by the part that failed, or under ``WHOLE``."""

    by_part: dict[str, list[Span]] = {}

    def follow(self, of_checks: Sequence[Span], sources: Sources) -> None:
        """Take in the open outages of the checks, and the sources' failures that are due."""
        for since, until in of_checks:
            insert(self.by_part.setdefault(WHOLE, []), since - MARGIN_SECONDS, until + MARGIN_SECONDS)
        for source in sources.values():
            for part, failure in source.tracked.failures.items():
                if failure.is_due:
                    insert(self.by_part.setdefault(part, []), *failure.padded_span)

    def forget_outdated(self, sources: Sources, now: float) -> None:
        """Forget the times whose counts are gone, and those of series whose page has moved to the ticket."""
        moved = {part for source in sources.values() for part in source.tracked.standing}
        recent = {part: clip(spans, now - DAY_SECONDS, inf) for part, spans in self.by_part.items()}
        self.by_part = {part: spans for part, spans in recent.items() if spans and part not in moved}

    def counts_outside(self, tracked: TrackedParts) -> CountTable:
        """Return a source's counts without the requests of outages, whoever has found them."""
        times = SettledTimes([*tracked.settled.times, *self.times_at(tracked.history)])
        return times.unsettled(tracked.history, still_failing=tracked.failures.keys() | tracked.standing.keys())

    def times_at(self, history: CountHistory) -> list[Settled]:
        """Return the times for one source. If it does not know a failing part, any of its requests may be that part's."""
        parts_by_span = defaultdict(set)  # thousands of tenants may have failed together
        for part, spans in self.by_part.items():
            for span in spans:
                parts_by_span[span].add(part)
        return [
            Settled(*span, parts=parts if parts <= history.columns.keys() else set())
            for span, parts in parts_by_span.items()
        ]

    def has_ended_with_outage(self, part: str, run: RunOfFailures, now: float) -> bool:
        """Return whether all of a run lies in an outage that is over. One that goes on for days must hide no dead part."""
        spans = [*self.by_part.get(WHOLE, ()), *self.by_part.get(part, ())]
        return any(since <= run.since and run.at <= until < now for since, until in spans)
