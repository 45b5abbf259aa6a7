"""What the failed requests of one service add up to: downtime, a partial failure or chronic failures."""

from collections.abc import Iterator
from itertools import groupby

from tests.worlds.record import Hit
from tests.worlds.rules.allowances import Allowance
from tests.worlds.world import Event, Service

WINDOW_SECONDS = 600.0
SPANS, MIN_PARTIAL_FAILURES, MIN_PARTIAL_RATIO = 3, 4, 0.05
MAX_CHRONIC_FAILURES = 5
"""If about a tenth of the probes fail, so many failures are enough for the statistical test."""


class Failures:
    """Applies the manual's rules to a service's requests, each of which may have been sent ``lateness`` after its time."""

    def __init__(self, service: Service, hits: list[Hit], lateness: float) -> None:
        self._service, self._hits, self._lateness = service, hits, lateness
        self._runs = sorted(runs_of_failures(hits))

    def have_added_up(self, wait: float, since: float) -> bool:
        """Return whether the downtime of ten minutes may have reached ``wait``, at ``since`` or later."""
        return any(self._downtime(run[-1].at) >= wait for run in self._runs if run[-1].at >= since)

    def _downtime(self, at: float) -> float:
        """Return the time in which any check failed at any location, in the ten minutes before ``at``."""
        seconds, counted_until = 0.0, at - WINDOW_SECONDS
        for run in self._runs:
            start, end = max(counted_until, run[0].at - self._lateness), min(at, run[-1].at)
            if len(run) > 1 and start < end:
                seconds, counted_until = seconds + end - start, end
        return seconds

    def may_be_partial(self, wait: float) -> bool:
        """Return whether a location has seen enough failures, some in each of three spans."""
        span = max(wait, self._service.every)
        return any(self._is_partial_at(hit, span) for run in self._runs for hit in run)

    def _is_partial_at(self, latest: Hit, span: float) -> bool:
        margin = Allowance.ROUNDING.seconds + self._lateness
        recent = [hit for hit in self._hits if hit.location == latest.location]
        ages = [latest.at - hit.at for hit in recent if hit.answer != "ok"]
        ages = [age for age in ages if 0 <= age < SPANS * span + margin]
        is_spread = all(any(n * span - margin < age < (n + 1) * span + margin for age in ages) for n in range(SPANS))
        attempts = sum(0 <= latest.at - hit.at <= max(ages) - margin for hit in recent)
        return is_spread and len(ages) >= max(MIN_PARTIAL_FAILURES, MIN_PARTIAL_RATIO * attempts)

    def may_be_chronic(self, locations: int) -> bool:
        """Return whether several failures were isolated: no retry confirmed them, or not every location did."""
        confirmed = [run for run in self._runs if len(run) > 1]
        agreeing = (
            {other[0].location for other in confirmed if other[0].at < run[-1].at and run[0].at < other[-1].at}
            for run in self._runs
        )
        return sum(len(run) == 1 or len(each) < locations for run, each in zip(self._runs, agreeing, strict=True)) > 1


def span_seconds(service: Service) -> float:
    """Return the longest that a span of the rule for partial failures can be."""
    return max(service.every, service.page_after or 30)


def is_chronic(service: Service, outage: Event) -> bool:
    """Return whether an outage's failures are too rare for a partial failure, which has one in each span."""
    return outage.kind == "flaky" and min(outage.one_in) * service.every > 2 * span_seconds(service)


def seconds_to_page_when_flaky(service: Service, flaky: Event) -> float:
    """Return the time in which each location sees enough of a flaky service's failures."""
    gap = max(flaky.one_in) * service.every
    if is_chronic(service, flaky):
        return MAX_CHRONIC_FAILURES * gap
    return gap + max((MIN_PARTIAL_FAILURES - 1) * gap, (SPANS - 1) * span_seconds(service) + gap)


def runs_of_failures(hits: list[Hit]) -> Iterator[list[Hit]]:
    """Yield each series of failed requests of one check from one location."""
    for check in {(hit.location, hit.target) for hit in hits}:
        own = (hit for hit in hits if (hit.location, hit.target) == check)
        yield from (list(run) for is_good, run in groupby(own, lambda hit: hit.answer == "ok") if not is_good)
