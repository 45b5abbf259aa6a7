"""Find where one source's failures are concentrated: in some parts, a zone, a version or a client (pure)."""

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Literal, NamedTuple

import msgspec

from cfa.config.policy import LONE_CLIENT_SHARE
from cfa.detectors.traffic.report import NEGLIGIBLE, Spread
from cfa.detectors.traffic.sample_counts import SampleCounts
from cfa.detectors.traffic.tally import Tally, total
from cfa.statistics.count_policy import TICK_SECONDS
from cfa.statistics.objective import Verdict, verdict
from cfa.uptime.counted_downtime import RecentCounts
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import OTHER

Dimension = Literal["part", "zone", "version", "host"]

KEPT_TICKS = 6
FORGET_SECONDS = 600.0
MIN_MISSING_FAILURES = 10
"""The other places are known to work if they would have had this many failures at the worst one's rate."""
MISSING_TO_BE_SPARED = 20
"""A part is spared if it has no failure where it would have had this many at the service's share."""
LASTING_TICKS = 3
"""A single burst shows in fewer ticks than this."""
MIN_OTHER_CLIENTS = 2


class _Counts(NamedTuple):
    requests: Counter[str]
    failures: Counter[str]


class _Breakdown(msgspec.Struct, array_like=True):
    """The requests and the failures up to the tick ``at``, by dimension and place."""

    at: Timestamp = NEVER
    requests: dict[Dimension, dict[str, int]] = {}
    failures: dict[Dimension, dict[str, int]] = {}
    failing: Tally = Tally()
    """The sum of the counts that have a failure."""


class Places(msgspec.Struct):
    """The latest ticks with failures. Each includes the healthy ticks just before it."""

    ticks: list[_Breakdown] = []
    arriving: _Breakdown = msgspec.field(default_factory=_Breakdown)
    failing_hosts: list[str] = []
    """The hosts that have counted a part of the failures that matters."""

    def add(self, places: Mapping[Dimension, str], counts: SampleCounts) -> None:
        """Add the counts of one sample. ``places`` has its place in each dimension but the part."""
        arriving = self.arriving
        whole = counts.total()
        _increase(arriving.requests.setdefault("part", {}), counts.requests)
        for dimension, place in places.items():
            _increase(arriving.requests.setdefault(dimension, {}), {place: whole.requests})
        if not whole.bad:
            return
        arriving.failing += whole
        _increase(arriving.failures.setdefault("part", {}), counts.failures)
        for dimension, place in places.items():
            _increase(arriving.failures.setdefault(dimension, {}), {place: whole.bad})

    def tick(self, failing_since: float | None, now: float) -> None:
        """End a tick. ``failing_since`` is the start of the source's failure, if it has one."""
        if self.arriving.failures:
            self.arriving.at = now
            self.ticks.append(self.arriving)
            self.arriving = _Breakdown()
        elif failing_since is None:
            self.arriving = _Breakdown()
        oldest = failing_since or now - FORGET_SECONDS
        self.ticks = [tick for tick in self.ticks if tick.at >= oldest][-KEPT_TICKS:]

    def follow_hosts(self, in_service: Collection[str]) -> None:
        """Bring ``failing_hosts`` up to date. One that has fallen silent stays, however long the others go on failing."""
        _, failures = self._counts("host")
        heard_from = Places(self.ticks[-LASTING_TICKS:])._counts("host").requests
        silent = {host for host in self.failing_hosts if host in in_service and host not in heard_from}
        negligible = NEGLIGIBLE * failures.total()
        self.failing_hosts = sorted(silent | {host for host, count in failures.items() if count > negligible})

    def _counts(self, dimension: Dimension) -> _Counts:
        counts = _Counts(Counter(), Counter())
        for tick in self.ticks:
            counts.requests.update(tick.requests.get(dimension, {}))
            counts.failures.update(tick.failures.get(dimension, {}))
        return counts

    def spread(self, dimension: Dimension, oldest: float) -> Spread | None:
        """Return the counts of the ticks from ``oldest`` on, or None if none of them has had a failure."""
        latest = Places([tick for tick in self.ticks if tick.at >= oldest])
        if not latest.ticks:
            return None
        failing = total(tick.failing for tick in latest.ticks)
        return Spread(failing.since, failing.until, *latest._counts(dimension))

    def concentration(self, dimension: Dimension) -> str | None:
        """Return the one place that has nearly all failures while others work, or None."""
        requests, failures = self._counts(dimension)
        if not failures:
            return None
        [(place, own_failures)] = failures.most_common(1)
        other_failures = failures.total() - own_failures
        expected_elsewhere = (requests.total() - requests[place]) * own_failures / requests[place]
        do_others_work = expected_elsewhere >= MIN_MISSING_FAILURES
        if place and do_others_work and other_failures <= NEGLIGIBLE * min(own_failures, expected_elsewhere):
            return place
        return None

    def lone_client(self, counts: RecentCounts, allowed: float) -> str | None:
        """Return a small client that fails while several others meet the objective, or None."""
        host = self.concentration("host")
        requests, failures = self._counts("host")
        # After missed samples, the client's count covers more time than the others' counts of the same ticks.
        failing = total(tick.failing for tick in self.ticks)
        in_same_time, _ = counts.between(failing.since, failing.until)
        if host is None or requests[host] >= LONE_CLIENT_SHARE * max(requests.total(), in_same_time):
            return None
        del requests[host], failures[host]
        do_others_fail = verdict(requests.total() - failures.total(), failures.total(), allowed) is Verdict.BREACH
        return host if len(requests) >= MIN_OTHER_CLIENTS and not do_others_fail else None

    def seconds_failing_beyond(self, host: str) -> float:
        """Return for how long other hosts than this one have had failures."""
        ticks = [tick for tick in self.ticks if tick.failures["host"].keys() - {host}]
        if not ticks:
            return 0.0
        # A single count may cover a minute, and show that most of it was lost.
        latest = ticks[-1]
        requests, failures = Places([latest])._counts("host")
        share = (failures.total() - failures[host]) / (requests.total() - requests[host])
        lost_seconds = share * (latest.failing.until - latest.failing.since)
        return max(lost_seconds, latest.at - ticks[0].at + TICK_SECONDS)

    def parts_with_failures(self) -> set[str]:
        """Return the parts that have a failure in the latest ticks."""
        return {part for tick in self.ticks[-LASTING_TICKS:] for part in tick.failures["part"]}

    def fails_beyond(self, parts: Collection[str]) -> bool:
        """Return whether other parts than these keep having failures that matter."""
        count = 0
        for tick in self.ticks:
            failures = tick.failures["part"]
            elsewhere = sum(bad for part, bad in failures.items() if part not in parts)
            if elsewhere > NEGLIGIBLE * sum(failures.values()):
                count += 1
        return count > 0 and count >= min(LASTING_TICKS, len(self.ticks))

    def do_others_fail_alike(self, parts: Collection[str]) -> bool:
        """Return whether the other parts keep failing, with at least half of the share of these."""
        requests, failures = self._counts("part")
        own_requests = sum(requests[part] for part in parts)
        own_failures = sum(failures[part] for part in parts)
        own_share = own_failures / max(1, own_requests)
        others_share = (failures.total() - own_failures) / max(1, requests.total() - own_requests)
        failing_ticks = [tick for tick in self.ticks if tick.failures["part"].keys() - parts]
        return len(failing_ticks) >= LASTING_TICKS and others_share >= own_share / 2

    def spares_a_part(self) -> bool:
        """Return whether some part clearly works. ``other`` does not count, as it may hold only health checks."""
        requests, failures = self._counts("part")
        share = failures.total() / max(1, requests.total())
        flawless = (count for part, count in requests.items() if not failures[part] and part != OTHER)
        return share * max(flawless, default=0) >= MISSING_TO_BE_SPARED

    def are_nearly_all(self, parts: Collection[str]) -> bool:
        """Return whether these parts have nearly all requests."""
        requests, _ = self._counts("part")
        return sum(requests[part] for part in parts) >= (1 - NEGLIGIBLE) * requests.total()


def _increase(counts: dict[str, int], more: Mapping[str, int]) -> None:
    for place, count in more.items():
        counts[place] = counts.get(place, 0) + count
