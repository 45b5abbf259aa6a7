"""Parse the settings with which a contract defines downtime (pure)."""

import datetime as dt
from typing import Annotated, Literal

from pydantic import BeforeValidator, Field

from cfa.config.destinations import Frozen
from cfa.config.hours import Hours
from fivenines_core.io.quantities import parse_duration, parse_ratio
from fivenines_core.model.contracts import Counting, Interval, Threshold
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource

_Seconds = Annotated[float, BeforeValidator(parse_duration, json_schema_input_type=str)]
_Sources = Annotated[tuple[Literal[EvidenceSource, "requests"], ...], ListOf.WORDS]


def _parse_threshold(text: str) -> Threshold:
    return Threshold(parse_ratio(text.removeprefix("over")), must_exceed=text.startswith("over"))


class CountingSettings(Frozen):
    """A contract's definition of downtime (docs/reference/contracts.md)."""

    interval: Interval | None = Field(
        None, description="Each such interval costs the share of its requests that failed."
    )
    down_at: str | None = Field(None, description="The failed share that makes an interval down, such as over 5 %.")
    min_requests: int = Field(0, ge=0, description="An interval with fewer requests is up.")
    min_outage: _Seconds = Field(0.0, description="A shorter outage does not count.")
    uptime_from: _Sources | None = Field(None, description="The sources that count. Defaults to those of each service.")
    hours: Hours | None = Field(None, description="The only hours that count, such as Mon-Fri 08:00-18:00.")
    holidays: tuple[dt.date, ...] = Field((), description="The days that do not count.")
    max_maintenance: _Seconds | None = Field(None, description="The most planned work that is excused in a period.")

    def counting(self) -> Counting:
        """Return the definition."""
        named = set(self.uptime_from or ())
        if "requests" in named:
            named |= {"servers", "clients"}
        return Counting(
            interval=self.interval or ("1m" if self.down_at else None),
            down_at=_parse_threshold(self.down_at) if self.down_at else None,
            min_requests=self.min_requests,
            min_outage_seconds=self.min_outage,
            uptime_from=tuple(source for source in ALL_SOURCES if source in named) or None,
            hours=self.hours,
            holidays=tuple(sorted(set(self.holidays))),
            max_maintenance_seconds=self.max_maintenance,
        )
