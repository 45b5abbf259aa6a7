"""Parse the settings with which a contract defines downtime, and find those that contradict each other (pure)."""

import datetime as dt
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Annotated, Literal

from pydantic import AfterValidator, BeforeValidator, Field

from cfa.config.hours import Hours, edge_between_steps
from fivenines.config.sla_values import (
    MinOutage,
    parse_holidays,
    parse_interval,
    parse_length,
    parse_min_outage,
    parse_request_count,
    parse_threshold,
)
from fivenines_core.model.contracts import Counting, Interval
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.settings import Frozen
from fivenines_core.wire.interval import MINUTES_PER_INTERVAL
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

_SOURCES_BY_ALIAS = {"requests": ("servers", "clients"), "counters": ("servers",)}
_OUTAGE_PRECISION_SECONDS = 0.001


def readable_by(parse: Callable[[str], object]) -> AfterValidator:
    """Return a validator that keeps a text as it is written, so that a saved configuration means the same."""

    def check(text: str) -> str:
        parse(text)
        return text

    return AfterValidator(check)


_Interval = Annotated[Interval, BeforeValidator(parse_interval, json_schema_input_type=str)]
_Count = Annotated[int, BeforeValidator(parse_request_count, json_schema_input_type=int | str)]
_Sources = Annotated[tuple[Literal[EvidenceSource, "requests", "counters"], ...], Field(min_length=1), ListOf.WORDS]
_Holidays = Annotated[tuple[dt.date, ...], BeforeValidator(parse_holidays, json_schema_input_type=str | list[str])]


class CountingSettings(Frozen):
    """A contract's definition of downtime (docs/reference/contracts.md)."""

    interval: _Interval | None = Field(
        None, description="1m, 5m, 1h or period. Each such interval costs the share of its requests that failed."
    )
    down_at: Annotated[str, readable_by(parse_threshold)] | None = Field(
        None, description="The failed share that makes an interval down, such as over 5 %."
    )
    min_requests: _Count = Field(0, description="An interval with fewer requests is up.")
    min_outage: Annotated[str, readable_by(parse_min_outage)] | None = Field(
        None, description="How long an outage must last to count, such as 5m or over 5m."
    )
    uptime_from: _Sources | None = Field(None, description="The sources that count. Defaults to those of each service.")
    hours: Hours | None = Field(None, description="The only hours that count, such as Mon-Fri 08:00-18:00.")
    holidays: _Holidays = Field((), description="The days that do not count, such as [2027-01-01, 2027-12-25].")
    max_maintenance: Annotated[str, readable_by(parse_length)] | None = Field(
        None, description="The most planned work that is excused in a period, such as 4h."
    )

    def counting(self) -> Counting:
        """Return the definition."""
        named = {source for name in self.uptime_from or () for source in _SOURCES_BY_ALIAS.get(name, (name,))}
        counting = Counting(
            interval=self.interval or ("1m" if self.down_at else None),
            down_at=parse_threshold(self.down_at) if self.down_at else None,
            min_requests=self.min_requests,
            uptime_from=tuple(source for source in ALL_SOURCES if source in named) or None,
            hours=self.hours,
            holidays=self.holidays,
            max_maintenance_seconds=parse_length(self.max_maintenance) if self.max_maintenance else None,
        )
        if self.min_outage is None:
            return counting
        return replace(counting, min_outage_seconds=_shortest_outage(parse_min_outage(self.min_outage), counting))


def _shortest_outage(limit: MinOutage, counting: Counting) -> float:
    """Return the seconds of the shortest outage that counts.

    With ``down_at``, an outage consists of whole intervals, each ``row_seconds`` long. So with intervals of one minute,
    "over 5m" means at least six minutes.
    """
    if not limit.must_exceed:
        return limit.seconds
    if counting.down_at:
        return (limit.seconds // counting.row_seconds + 1) * counting.row_seconds
    return limit.seconds + _OUTAGE_PRECISION_SECONDS


def counting_problems(counting: Counting) -> Iterator[tuple[str, str]]:
    """Yield the key and the message of each setting that contradicts another."""
    has_only_checks = counting.uptime_from == ("checks",)
    if counting.down_at and counting.interval == "period":
        yield "down_at", "it would make the whole period down or up; remove it, or set interval to 1m, 5m or 1h"

    if counting.min_requests and has_only_checks:
        yield "min_requests", "this SLA counts only checks; remove min_requests, or add requests to uptime_from"
    elif counting.min_requests and not counting.interval:
        yield "min_requests", "it applies to each interval, and this SLA has none; add interval or down_at"

    if counting.min_outage_seconds and not counting.down_at and not has_only_checks:
        remedy = "add down_at, such as 5 %, or uptime_from: [checks]"
        yield "min_outage", f"nothing says how many failed requests are an outage; {remedy}"
    if counting.down_at and 0 < counting.min_outage_seconds < counting.row_seconds:
        yield "min_outage", f"no outage is shorter than the interval of {counting.interval}; raise or remove min_outage"

    if counting.hours and (edge := edge_between_steps(counting.hours, MINUTES_PER_INTERVAL)):
        yield "hours", f"time is counted in steps of five minutes; round {edge} to one, such as 08:05 or 24:00"
    elif counting.hours and counting.interval == "1h" and (edge := edge_between_steps(counting.hours, 60)):
        yield "hours", f"{edge} would cut an interval of 1h in two; write whole hours, or a shorter interval"
