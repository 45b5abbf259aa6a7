"""Turn a service's recorded outages of traffic into those of one part (pure).

An outage *names* the parts with the most failed requests, and has *measured* their downtime. That of any
other part is *inferred*, if the ledger has failures of its own. It gets the outage's times, and a share in proportion:
if a tenth of the service's requests failed in five minutes, and a twentieth of the part's, it gets half the downtime.
So retries and excluded windows are treated as they are for the service.

A *part* is a tenant or a route. An outage whose scope has the key ``table`` is limited to that one part.

An outage's ``failed`` lists its failed requests, and is empty in records of older releases. *Scattered* failures are
those that belong to no outage.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from math import sqrt
from typing import NamedTuple

from msgspec.structs import replace

from cfa.uptime.ledger.estimate import MIN_REQUESTS, TRAFFIC_SOURCES, SourceCounts
from cfa.uptime.ledger.interval_shares import columns_between, value_at
from cfa.uptime.ledger.part_counts import PartRequests
from cfa.uptime.record import FailedRequests, RecordedOutage
from cfa.uptime.scattered import LATE_SECONDS
from fivenines_core.model.formatting import failed_percent
from fivenines_core.model.spans import Stretch, seconds_between, worst_of
from fivenines_core.model.subject import part_of
from fivenines_core.wire.interval import INTERVAL_SECONDS

CROWDED_PARTS = 250
"""An outage that names this many parts may have had no room for others that failed just as much."""
TOTAL_SHARE = 0.98
"""From this share on, everybody's requests are taken to have failed."""
CHANCE_DEVIATIONS = 3
"""In a total outage, a part's failures may exceed the expected number by this many standard deviations."""
STRAY_FRACTION = 0.1
"""A part that fails less than this fraction as often as its service has scattered failures, and not the others' outage."""


class _OutageInterval(NamedTuple):
    """An outage's downtime within one of the ledger's intervals, and the service's failed share in that interval."""

    outage: RecordedOutage
    stretches: list[Stretch]
    service_share: float
    outage_share: float
    """The share of the interval's requests that the outage has counted as its own."""

    def of_part(self, failed: int, requests: int) -> list[Stretch]:
        """Return the downtime of a part with these counts in the interval.

        If the outage has 100 s at 0.4, and the ledger has 20 % for the service and 10 % for the part, that is 100 s at
        0.2. A single failure, or far fewer than the service had, is left to the part's scattered failures.
        """
        is_crowded = len(self.outage.parts) >= CROWDED_PARTS
        is_single_failure = failed == 1 and not is_crowded
        if is_single_failure or failed / requests < STRAY_FRACTION * self.service_share:
            return []
        share = failed / max(requests, MIN_REQUESTS)
        if is_crowded:
            # The outage may have left this part out only for lack of room. So ``MIN_REQUESTS`` does not soften its
            # share: the true share counts, up to that of the service.
            share = max(share, min(failed / requests, self.service_share))
        factor = share / self.service_share
        stretches = []
        for start, end, of_outage in self.stretches:
            # In a total outage the part gets the full share. How many of its requests fell into that time is chance.
            is_total = bool(self.outage.failed) and of_outage >= TOTAL_SHARE
            stretches.append(Stretch(start, end, of_outage if is_total else min(1.0, factor * of_outage)))
        return stretches

    def failed_in(self, stretches: Sequence[Stretch], requests: int) -> float:
        """Return how many of a part's requests may have failed in its ``stretches``. Any further ones are scattered."""
        factor = sum(each.seconds for each in stretches) / sum(each.seconds for each in self.stretches)
        expected = max(requests, MIN_REQUESTS) * self.outage_share * factor
        is_total = any(each.share >= TOTAL_SHARE for each in stretches)
        return expected + CHANCE_DEVIATIONS * sqrt(expected) if is_total else expected


class TrafficOutages:
    """A service's outages by its servers and clients. ``requests`` are the service's failed shares, by source."""

    def __init__(self, outages: Sequence[RecordedOutage], requests: Mapping[int, SourceCounts]) -> None:
        self.naming: dict[str, list[RecordedOutage]] = {}
        """The outages that name each part."""
        self._by_id = {outage.id: outage for outage in outages}
        self._intervals: dict[int, dict[int, list[_OutageInterval]]] = defaultdict(lambda: defaultdict(list))
        """By source, and by the start of the interval."""
        for outage in outages:
            for part in outage.parts:
                self.naming.setdefault(part, []).append(outage)
            for source, counts in requests.items():
                is_of_one_named_part = "table" in outage.scope and outage.failed
                if TRAFFIC_SOURCES[source] == outage.source and not is_of_one_named_part:
                    self._add_intervals(outage, source, counts)

    def _add_intervals(self, outage: RecordedOutage, source: int, counts: SourceCounts) -> None:
        by_interval = defaultdict(list)
        for since, until, share in outage.stretches:
            for column in columns_between(counts.failures, since, until):
                start, service_share = counts.failures[:, column].tolist()
                inside = Stretch(max(since, start), min(until, start + INTERVAL_SECONDS), share)
                by_interval[int(start), service_share].append(inside)
        failed = {each.start: each.requests for each in outage.failed}
        for (start, service_share), stretches in by_interval.items():
            outage_share = failed.get(start, 0.0) / max(MIN_REQUESTS, value_at(counts.requests, start))
            self._intervals[source][start].append(_OutageInterval(outage, stretches, service_share, outage_share))

    def measured_for(self, part: str) -> list[RecordedOutage]:
        """Return the outages that name a part, each with only that part's downtime."""
        return [
            _with_downtime(outage, outage.parts[part], outage.failed_by_part.get(part, ()))
            for outage in self.naming.get(part, ())
        ]

    def _is_named_in(self, part: str, source: int, start: int) -> bool:
        """Return whether an outage of the part's own explains the failures that a source has counted in an interval."""
        own = (outage for outage in self.naming.get(part, ()) if outage.source == TRAFFIC_SOURCES[source])
        return any(seconds_between(outage.parts[part], start, start + INTERVAL_SECONDS) for outage in own)

    def inferred_for(self, part: str, requests: Mapping[int, PartRequests]) -> list[RecordedOutage]:
        """Return the outages that do not name a part, each with a downtime in proportion to the part's failures."""
        by_outage: dict[str, list[Stretch]] = defaultdict(list)
        failed: dict[str, list[FailedRequests]] = defaultdict(list)
        for source, own in requests.items():
            intervals = self._intervals[source]
            for index, start in enumerate(own.starts.tolist()):
                if start not in intervals or self._is_named_in(part, source, start):
                    continue
                for interval in intervals[start]:
                    outage = interval.outage
                    if not _may_include(outage, part):
                        continue
                    stretches = interval.of_part(int(own.failed[index]), int(own.requests[index]))
                    by_outage[outage.id] += stretches
                    if outage.failed:
                        count = interval.failed_in(stretches, int(own.requests[index]))
                        failed[outage.id].append(FailedRequests(start, start + INTERVAL_SECONDS, count))
        # The clients' attempts and their calls are two sources in the ledger, of which the worse counts.
        return [
            _with_downtime(self._by_id[outage], [worst for _, worst in worst_of(stretches)], failed[outage])
            for outage, stretches in by_outage.items()
            if stretches
        ]


def _may_include(outage: RecordedOutage, part: str) -> bool:
    """Return whether an outage neither names a part, nor is limited to others."""
    if outage.is_limited_to_parts and len(outage.parts) < CROWDED_PARTS:
        return False
    is_of_another = "table" in outage.scope and part_of(outage.scope["table"]) != part
    return part not in outage.parts and not is_of_another


def _with_downtime(
    outage: RecordedOutage, stretches: Sequence[Stretch], failed: Sequence[FailedRequests]
) -> RecordedOutage:
    """Return a copy of an outage that has only one part's downtime and failed requests."""
    since = stretches[0].start
    until = stretches[-1].end
    share = sum(stretch.seconds for stretch in stretches) / max(1.0, until - since)
    return replace(
        outage,
        started_at=since,
        stretches=tuple(stretches),
        summary=f"{failed_percent(round(share, 9))} of requests failed",
        is_ongoing=outage.is_ongoing and outage.ended_at - until <= LATE_SECONDS,
        failed=tuple(failed),
        parts={},
        failed_by_part={},
    )
