"""Prometheus metric families out of values that are computed when asked (pure)."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any

from prometheus_client.core import Metric

Values = Mapping[Any, float | None] | float | None
"""One value, or several by their label (or tuple of labels). None is unknown, and has no sample."""


def _family(kind: str, name: str, text: str, values: Values, *labels: str) -> Metric:
    family, sample = Metric(name, text, kind), f"{name}_total" if kind == "counter" else name
    for key, value in values.items() if isinstance(values, Mapping) else [((), values)]:
        if value is not None:
            parts = key if isinstance(key, tuple) else (key,)
            family.add_sample(sample, dict(zip(labels, map(str, parts), strict=True)), float(value))
    return family


def pieces(rows: list[Any], size: int = 100) -> Iterator[list[Any]]:
    """So many rows as make metrics in a few milliseconds; one piece at least, so that the families exist."""
    return (rows[first : first + size] for first in range(0, len(rows) or 1, size))


gauge, counter = partial(_family, "gauge"), partial(_family, "counter")
quantiles = partial(_family, "summary")
"""A summary without count and sum: only summaries may have the label ``quantile``."""
