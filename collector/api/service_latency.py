"""Sum the durations of real requests into one histogram for each service and source (pure).

The histograms by tenant all have the standard bounds as labels, although one bucket of a service ends at its ``slow``.
A percentile from those would be wrong just around that limit. This histogram has the service's true bounds.
"""

from collections.abc import Mapping
from itertools import accumulate

from prometheus_client.core import HistogramMetricFamily, Metric

from collector.ledger.running_totals import CELL_LABELS, LABEL_VALUES, LEVEL, SOURCE, Cell
from fivenines_core.model.resources import service_of
from fivenines_core.wire.categories import Level, Source
from fivenines_core.wire.counts import EMPTY, OUTCOMES, CountVector, merge
from fivenines_core.wire.latency_limit import latency_bounds

_SOURCE_NAMES: dict[str, str] = {Source.SERVER: "servers", Source.CUSTOMER: "clients"}


def service_latency_family(cells: Mapping[Cell, CountVector], slow_ms: Mapping[str, float]) -> Metric:
    """Return the histogram of each service's successful requests. ``slow_ms`` has the limits of those with one."""
    family = HistogramMetricFamily(
        "service_request_duration_seconds", "Latency of a service's successful requests.", labels=("service", "source")
    )
    for (service, source), counts in _sums(cells).items():
        buckets = counts[len(OUTCOMES) :]
        if any(buckets):
            bounds = [f"{bound_ms / 1000:g}" for bound_ms in latency_bounds(slow_ms.get(service))]
            family.add_metric([service, source], list(zip([*bounds, "+Inf"], accumulate(buckets), strict=True)), None)
    return family


def _sums(cells: Mapping[Cell, CountVector]) -> dict[tuple[str, str], CountVector]:
    sums: dict[tuple[str, str], CountVector] = {}
    for cell, counts in cells.items():
        labels = dict(zip(CELL_LABELS, cell[LABEL_VALUES], strict=True))
        service = service_of(labels["table"], labels["operation"])
        if service and cell[SOURCE] in _SOURCE_NAMES and cell[LEVEL] == Level.ATTEMPT:
            key = (service, _SOURCE_NAMES[cell[SOURCE]])
            sums[key] = merge(sums.get(key, EMPTY), counts)
    return sums
