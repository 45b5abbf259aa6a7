"""Parse the query strings of the collector's API; an unknown or invalid parameter is an error (pure)."""

from collections.abc import Mapping
from dataclasses import dataclass
from math import isfinite

from collector.ledger import rollup
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.categories import Source
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.totals import KINDS, TRAFFIC_KINDS

FEED_LIMIT = 500
FEED_LIMIT_MAX = 5000
WAIT_SECONDS_MAX = 60.0
STEPS_MAX = 400
_INTEGER_MAX = 2**62


class QueryError(ValueError):
    """A missing, unknown or invalid parameter; the message names it and says what is expected."""


@dataclass(frozen=True, slots=True)
class FeedQuery:
    """A feed query: up to ``limit`` entries after the cursor ``after``, waiting up to ``wait`` seconds for one."""

    after: int
    limit: int
    wait: float


@dataclass(frozen=True, slots=True)
class SpanQuery:
    """The time span ``[start, end)``, in UTC epoch seconds."""

    start: float
    end: float


@dataclass(frozen=True, slots=True)
class IntervalQuery:
    """A query for ledger rows; ``by`` lists the dimensions to group by, and None keeps every series separate.

    Each correction of an interval adds a version. ``version`` is the highest to read, and None means the newest.
    """

    start: float
    end: float
    source: Source | None
    by: tuple[str, ...] | None
    version: int | None


@dataclass(frozen=True, slots=True)
class TotalsQuery:
    """A query for totals; ``where`` holds the dimension values to filter by.

    ``parts`` says in how much detail a service's tenants or routes are needed.
    """

    kind: str
    start: float
    end: float
    version: int | None
    where: tuple[tuple[str, str], ...]
    parts: PartDetail = "all"


def parse_feed(parameters: Mapping[str, str]) -> FeedQuery:
    """Parse the parameters of ``/v1/feed``; raises :class:`QueryError`."""
    _reject_unknown(parameters, "after", "limit", "wait")
    return FeedQuery(
        after=_parse_integer(parameters, "after", 0, _INTEGER_MAX),
        limit=parse_limit(parameters, FEED_LIMIT, FEED_LIMIT_MAX),
        wait=min(_parse_seconds(parameters, "wait", 0.0), WAIT_SECONDS_MAX),
    )


def parse_limit(parameters: Mapping[str, str], default: int, maximum: int) -> int:
    """Parse ``limit`` and clamp it between 1 and ``maximum``; raises :class:`QueryError`."""
    return min(max(1, _parse_integer(parameters, "limit", default, _INTEGER_MAX)), maximum)


def parse_span(parameters: Mapping[str, str]) -> SpanQuery:
    """Parse ``start`` and ``end``; raises :class:`QueryError`."""
    # The routes that take a span parse those of the other four that they need.
    _reject_unknown(parameters, "start", "end", "limit", "vantage", "by", "version")
    start, end = _parse_seconds(parameters, "start"), _parse_seconds(parameters, "end")
    if end < start:
        raise QueryError("end: is before start")
    return SpanQuery(start, end)


def parse_counters_feed(parameters: Mapping[str, str], wait_max: float) -> tuple[int, float]:
    """Parse ``after`` and ``wait`` of ``/v1/counters/feed``; raises :class:`QueryError`."""
    _reject_unknown(parameters, "after", "wait")
    return _parse_integer(parameters, "after", 0, _INTEGER_MAX), min(_parse_seconds(parameters, "wait", 0.0), wait_max)


def parse_counters_page(parameters: Mapping[str, str], maximum: int) -> tuple[int, int]:
    """Parse ``first`` and ``limit`` of ``/v1/counters/series``; raises :class:`QueryError`."""
    _reject_unknown(parameters, "first", "limit")
    return _parse_integer(parameters, "first", 0, 2**32), parse_limit(parameters, maximum, maximum)


def parse_counters_intervals(parameters: Mapping[str, str]) -> tuple[SpanQuery, str]:
    """Parse ``start``, ``end`` and ``table`` of ``/v1/counters/intervals``; raises :class:`QueryError`."""
    _reject_unknown(parameters, "start", "end", "table")
    if not parameters.get("table"):
        raise QueryError("table: is needed here; /v1/intervals adds up over tables")
    return parse_span({name: parameters.get(name, "") for name in ("start", "end")}), parameters["table"]


def parse_intervals(parameters: Mapping[str, str]) -> IntervalQuery:
    """Parse the parameters of ``/v1/intervals``; raises :class:`QueryError`."""
    time_span = parse_span(parameters)
    source = parameters.get("vantage")
    if source is not None and source not in tuple(Source):
        raise QueryError(f"vantage: {source!r} is not one of {', '.join(Source)}")
    return IntervalQuery(
        time_span.start,
        time_span.end,
        None if source is None else Source(source),
        _parse_group_by(parameters),
        _parse_integer(parameters, "version", 0, 2**31) if "version" in parameters else None,
    )


def parse_totals(parameters: Mapping[str, str]) -> TotalsQuery:
    """Parse the parameters of ``/v1/totals``; raises :class:`QueryError`."""
    kind = parameters.get("kind", "")
    if kind not in KINDS:
        raise QueryError(f"kind: {kind[:40]!r} is not one of {', '.join(KINDS)}")
    # ``cells`` are the totals by place of probing. :mod:`fivenines_core.wire.totals` describes all kinds.
    dimensions = ("zone", "endpoint") if kind == "cells" else ("table",)
    filters = () if kind in TRAFFIC_KINDS else ("version", *dimensions)
    _reject_unknown(parameters, "kind", "start", "end", "parts", *filters)
    time_span = parse_span({name: value for name, value in parameters.items() if name in ("start", "end")})
    version = _parse_integer(parameters, "version", 0, 2**31) if "version" in parameters else None
    where = tuple((name, parameters[name]) for name in dimensions if name in parameters)
    return TotalsQuery(kind, time_span.start, time_span.end, version, where, _parse_parts(parameters, kind))


def _parse_parts(parameters: Mapping[str, str], kind: str) -> PartDetail:
    """Parse how much of each tenant's counts the reader needs. :data:`PartDetail` explains the values."""
    text = parameters.get("parts", "all")
    allowed: tuple[PartDetail, ...] = ("all", "large")
    if kind in ("tables", *TRAFFIC_KINDS):
        allowed += ("failing", "summed")
    for detail in allowed:
        if text == detail:
            return detail
    raise QueryError(f"parts: {text[:40]!r} is not one of {', '.join(allowed)}")


def parse_points(parameters: Mapping[str, str]) -> tuple[str, range]:
    """Parse the parameters of ``/v1/points`` into the kind and the start of each step; raises :class:`QueryError`."""
    _reject_unknown(parameters, "kind", "service", "start", "end", "step")
    kind = parameters.get("kind", "")
    if kind not in ("tables", "latency", "cells", "locations", "left_out"):
        raise QueryError(f"kind: {kind[:40]!r} is not one of tables, latency, cells, locations, left_out")
    start, end = int(_parse_seconds(parameters, "start")), int(_parse_seconds(parameters, "end"))
    step = _parse_integer(parameters, "step", INTERVAL_SECONDS, 86_400)
    if not step or step % INTERVAL_SECONDS or start % INTERVAL_SECONDS:
        raise QueryError(f"start, step: must be multiples of {INTERVAL_SECONDS} seconds")
    if not 0 <= end - start <= STEPS_MAX * step:
        raise QueryError(f"end: must be 0 to {STEPS_MAX} steps after start")
    return kind, range(start, end, step)


def _parse_group_by(parameters: Mapping[str, str]) -> tuple[str, ...] | None:
    if "by" not in parameters:
        return None
    # Rows are always kept apart by source and operation, so naming these changes nothing.
    names = tuple(name for name in parameters["by"].split(",") if name not in ("", "vantage", "operation"))
    for name in names:
        if name not in rollup.DIMENSIONS:
            raise QueryError(f"by: {name!r} is not one of {', '.join(rollup.DIMENSIONS)}")
    return names


def _reject_unknown(parameters: Mapping[str, str], *known: str) -> None:
    for name in parameters:
        if name not in known:
            raise QueryError(f"{name}: unknown; known are {', '.join(known)}")


def _parse_integer(parameters: Mapping[str, str], name: str, default: int, maximum: int) -> int:
    text = parameters.get(name, str(default))
    if not (text.isascii() and text.isdigit() and len(text) < 20 and int(text) <= maximum):
        raise QueryError(f"{name}: {text[:40]!r} is not an integer from 0 to {maximum}")
    return int(text)


def _parse_seconds(parameters: Mapping[str, str], name: str, default: float | None = None) -> float:
    if name not in parameters and default is not None:
        return default
    text = parameters.get(name, "")
    try:
        value = float(text)
    except ValueError:
        value = -1.0
    if not isfinite(value) or not 0 <= value < 2**53:
        raise QueryError(f"{name}: {text[:40]!r} is not a number of seconds")
    return value
