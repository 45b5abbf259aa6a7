"""Build Prometheus metric families (gauges, counters, summaries) from values computed at scrape time (pure)."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from prometheus_client.core import Metric

type Values = Mapping[Any, float | None] | float | None
"""One value, or values keyed by a label value (or a tuple of them). None means unknown and yields no sample."""


def _build_family(kind: str, name: str, text: str, values: Values, *labels: str) -> Metric:
    family = Metric(name, text, kind)
    sample = f"{name}_total" if kind == "counter" else name
    values_by_key = values if isinstance(values, Mapping) else {(): values}  # a single value has no labels
    for key, value in values_by_key.items():
        if value is not None:
            label_values = key if isinstance(key, tuple) else (key,)
            family.add_sample(sample, dict(zip(labels, map(str, label_values), strict=True)), float(value))
    return family


def chunk_rows(rows: list[Any], size: int = 100) -> Iterator[list[Any]]:
    """Split rows into chunks that each take a few milliseconds to turn into metrics.

    There is always at least one chunk, so that the metric families exist even without rows.
    """
    return (rows[first : first + size] for first in range(0, len(rows) or 1, size))


gauge, counter = partial(_build_family, "gauge"), partial(_build_family, "counter")
quantiles = partial(_build_family, "summary")
"""A builder for summaries without count and sum; only a summary may have the label ``quantile``."""
