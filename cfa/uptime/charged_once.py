"""Charge a partial failure once, although both probes and real requests have measured it (pure).

If a tenth of all requests fail for five minutes, the counts show a share of 0.1 throughout, and the probes show about
thirty single seconds with a share of 1. Taking the worst at each moment would charge 57 s instead of 30 s. So such
*samples* of the probes are compared with the counts over five minutes, and only one of the two is charged. The counts
are more exact, so they are kept unless more probes have failed than chance explains.
"""

from collections.abc import Iterable, Iterator, Sequence
from math import ceil, sqrt
from typing import NamedTuple

from cfa.config.policy import TRAFFIC_WAIT_SECONDS
from fivenines_core.model.spans import Span, Stretch, added_up, clip, seconds_between, subtract, union, worst_of

COMPARED_SECONDS = 300.0
SHORT_BLIP_SECONDS = 10.0
"""Checks that are down for less than this may only have been unlucky."""
MAX_UNLUCKY_PROBES = 3
"""While only some probes fail, up to this many may fail in a row by bad luck."""
CHANCE_DEVIATIONS = 4
"""Chance explains failed probes up to this many standard deviations above the expected number."""


class Measurement(NamedTuple):
    """The downtime of one outage by one source. The stretches of checks are in order."""

    stretches: Sequence[Stretch]
    is_of_checks: bool
    probe_seconds: float = 0.0
    """The downtime for which each failed probe stands, if only some probes failed."""
    adds_to: str | None = None
    """The name of a source. Measurements with the same name are about different requests, so they are added up."""

    def within(self, spans: Sequence[Span]) -> "Measurement":
        """Return the part of it that lies in these times."""
        inside = [Stretch(start, end, each.share) for each in self.stretches for start, end in clip(spans, *each.span)]
        return self._replace(stretches=inside)


def charged_once(measurements: Sequence[Measurement]) -> list[Sequence[Stretch]]:
    """Return the stretches of each measurement, without those that another source has measured better."""
    of_checks = [each for each in measurements if each.is_of_checks]
    of_traffic = [each for each in measurements if not each.is_of_checks]
    if not of_checks or not of_traffic:
        return [each.stretches for each in measurements]

    probed = _worst(of_checks)
    counted = _worst(of_traffic)
    surely_down = union(span for each in of_checks for span in _surely_down(each))
    probe_seconds = max(1.0, *(each.probe_seconds for each in of_checks))
    by_counts = []
    by_probes = []
    for period in _periods(subtract(union(stretch.span for stretch in counted), surely_down)):
        counted_seconds = seconds_between(counted, *period)
        # If n failed probes are expected, the standard deviation is √n. This is that in seconds, plus one spare probe.
        chance_seconds = CHANCE_DEVIATIONS * sqrt(counted_seconds * probe_seconds) + probe_seconds
        if seconds_between(probed, *period) <= counted_seconds + chance_seconds:
            by_counts.append(period)
        else:
            by_probes.append(period)
    return [_outside(each.stretches, by_counts if each.is_of_checks else by_probes) for each in measurements]


def _worst(measurements: Sequence[Measurement]) -> list[Stretch]:
    stretches = [stretch for each in measurements if not each.adds_to for stretch in each.stretches if stretch.share]
    for source in sorted({each.adds_to for each in measurements if each.adds_to}):
        stretches += added_up(stretch for each in measurements if each.adds_to == source for stretch in each.stretches)
    return [piece for _, piece in worst_of(stretches)]


def downtime_seconds(measurements: Sequence[Measurement]) -> float:
    """Return the downtime that several measurements amount to."""
    charged = zip(measurements, charged_once(measurements), strict=True)
    return sum(piece.seconds for piece in _worst([each._replace(stretches=stretches) for each, stretches in charged]))


def _surely_down(checks: Measurement) -> list[Span]:
    """Return the runs of failed probes that are too long to be samples."""
    runs = union(stretch.span for stretch in checks.stretches)
    min_seconds = max(SHORT_BLIP_SECONDS, (MAX_UNLUCKY_PROBES + 1) * checks.probe_seconds)
    return [run for run in runs if seconds_between(checks.stretches, *run) >= min_seconds]


def _periods(failing: Iterable[Span]) -> Iterator[Span]:
    """Divide the times of failing requests into periods to compare. Short bursts are skipped: checks time them best."""
    for start, end in failing:
        if end - start < TRAFFIC_WAIT_SECONDS:
            continue
        for index in range(ceil((end - start) / COMPARED_SECONDS)):
            yield start + index * COMPARED_SECONDS, min(end, start + (index + 1) * COMPARED_SECONDS)


def _outside(stretches: Iterable[Stretch], spans: Sequence[Span]) -> list[Stretch]:
    return [Stretch(start, end, each.share) for each in stretches for start, end in subtract([each.span], spans)]
