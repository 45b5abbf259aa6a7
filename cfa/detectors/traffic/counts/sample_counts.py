"""The requests of one sample of a source, by part (pure)."""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple, Self

from cfa.detectors.traffic.counts.own_probes import OwnProbes
from cfa.detectors.traffic.model.thresholds import DELIBERATE_STATUSES
from fivenines_core.model.spans import Span
from fivenines_core.wire.series import PartReadings


class SampleCounts(NamedTuple):
    """``requests`` includes the ``failures`` and the ``refused`` ones, but no excluded requests."""

    covered: Span
    requests: Counter[str]
    failures: Counter[str]
    refused: Counter[str]
    """By part, the requests with a 4xx that the source has counted as successes."""
    statuses: Mapping[str, Mapping[str, int]]
    """The failures by status and part, if the source has statuses."""
    refusals: Mapping[str, int]
    """All requests with a 4xx by status, even those that are excluded."""
    refusals_by_part: Mapping[str, Mapping[str, int]]
    """The same by status and part, without the deliberate statuses."""
    probes_max: int | None
    """How many of the requests may be our own probes. With None, all may."""

    @classmethod
    def of(cls, parts: PartReadings, covered: Span) -> Self:
        """Sum the outcomes of each part."""
        unintended = {
            status: each for status, each in parts.refusals_by_part.items() if status not in DELIBERATE_STATUSES
        }
        counts = cls(
            covered, Counter(), Counter(), Counter(), parts.statuses, parts.refusals, unintended, parts.probes_max
        )
        for outcome, by_part in parts.counts.items():
            if not outcome.is_excluded:
                counts.requests.update(by_part)
            if outcome.is_bad:
                counts.failures.update(by_part)
        counts.refused.update(parts.refused_successes)
        return counts

    def split_off_failures(self, covered: Span) -> tuple[SampleCounts, SampleCounts]:
        """Return the sample without its failed requests, and those alone with another time."""
        others = self._replace(requests=self.requests - self.failures, failures=Counter(), statuses={})
        failed = self._replace(
            covered=covered, requests=self.failures.copy(), refused=Counter(), refusals={}, refusals_by_part={}
        )
        return others, failed

    def subtract_probes(self, part: str, probes: OwnProbes) -> None:
        """Take our own probes off a part, in place."""
        bad = self.failures.pop(part, 0)
        good = self.requests.pop(part) - bad
        good, bad = probes.take_off(good, bad, self.covered, self.probes_max)
        if good or bad:
            self.requests[part] = good + bad
        if bad:
            self.failures[part] = bad
        if refused := min(good, self.refused.pop(part, 0)):
            self.refused[part] = refused
