"""Give the figure of a service or part under any contract (pure). Every view for a customer takes it from here."""

from collections.abc import Mapping
from dataclasses import replace

from cfa.contracts.counted_time import CountedTime
from cfa.contracts.interval_figure import IntervalFigure
from cfa.contracts.limits import Limits, within_limits
from cfa.contracts.own_figure import OwnFigure
from cfa.contracts.volumes import IntervalVolume
from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.requests.rules import NOTHING_SHARED
from fivenines_core.model.contracts import Counting

Figure = OwnFigure | IntervalFigure


def figure_of(
    evidence: UptimeEvidence,
    counting: Counting,
    time: CountedTime,
    *,
    limits: Limits,
    volumes: Mapping[int, IntervalVolume],
    now: float,
) -> Figure:
    """Return the figure of one period. The ``evidence`` must be that of the sources which the contract counts."""
    evidence = within_limits(evidence, limits)
    if counting.interval is None:
        return OwnFigure(evidence, time)
    # What hits everybody counts as the checks do. A contract about the customer's own requests has neither.
    if "checks" not in evidence.sources:
        evidence = replace(evidence, requests=[replace(each, shared=NOTHING_SHARED) for each in evidence.requests])
    return IntervalFigure(evidence, counting, time, volumes, now)
