"""Evaluate latency objectives for the report: the fraction of good responses within each limit (pure).

Latency is reported beside availability and does not affect it.
"""

from collections.abc import Iterable, Mapping

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.reports.model.report import LatencyLine
from cfa.reports.model.sla import request_availability, verdict
from fivenines_core.model.resources import service_of_key
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.totals import TotalKey


def latency_lines(sums: Mapping[TotalKey, Ints], objectives: Mapping[str, SlowObjective]) -> Iterable[LatencyLine]:
    """Yield a line per source for each service or table with a latency limit. ``sums`` holds latency histograms."""
    for scope, slow_objective in sorted(objectives.items()):
        by_source: dict[tuple[str, str], Ints] = {}
        for key, buckets in sums.items():
            if scope in (key.resource, service_of_key(key)):
                source_and_level = key.source.value, key.level.value
                by_source[source_and_level] = by_source.get(source_and_level, np.int64(0)) + buckets
        if not by_source:  # a scope without any response still gets its line
            by_source["canary", "attempt"] = np.zeros(1, np.int64)
        for (source, level), buckets in sorted(by_source.items()):
            fast = int(buckets[: buckets_within(slow_objective.limit_ms)].sum())
            measured = request_availability(fast, int(buckets.sum()) - fast)
            yield LatencyLine(
                vantage=source,
                level=level,
                scope=scope,
                limit_ms=int(slow_objective.limit_ms),
                n=measured.good + measured.bad,
                slow=measured.bad,
                ratio=measured.ratio,
                low=measured.low,
                high=measured.high,
                objective=slow_objective.objective,
                verdict=verdict(measured, slow_objective.objective),
            )
