"""How many good answers came within the limits of slow objectives: beside availability, and in no figure of it (pure)."""

from collections.abc import Iterable, Mapping

import numpy as np

from cfa.config.slow import SlowObjective
from cfa.reports.figures import LatencyLine
from cfa.reports.fold import Ints
from cfa.reports.sla import request_availability, verdict
from fivenines_core.wire.series import LATENCY_BOUNDS_MS, service_of
from fivenines_core.wire.totals import TotalKey


def latencies(sums: Mapping[TotalKey, Ints], objectives: Mapping[str, SlowObjective]) -> Iterable[LatencyLine]:
    """Of each service or table with a limit, by who measured it; ``sums``: good answers by bucket."""
    for scope, its in sorted(objectives.items()):
        by_source: dict[tuple[str, str], Ints] = {}
        for key, buckets in sums.items():
            if scope in (key.table, service_of(key.table or "", key.operation)):
                source = key.vantage.value, key.level.value
                by_source[source] = by_source.get(source, np.int64(0)) + buckets
        for (vantage, level), buckets in sorted(by_source.items()) or [(("canary", "attempt"), np.zeros(1, np.int64))]:
            fast = int(buckets[: LATENCY_BOUNDS_MS.index(its.limit_ms) + 1].sum())
            seen = request_availability(fast, int(buckets.sum()) - fast)
            yield LatencyLine(
                vantage=vantage,
                level=level,
                scope=scope,
                limit_ms=int(its.limit_ms),
                n=seen.good + seen.bad,
                slow=seen.bad,
                ratio=seen.ratio,
                low=seen.low,
                high=seen.high,
                objective=its.objective,
                verdict=verdict(seen, its.objective),
            )
