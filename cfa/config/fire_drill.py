"""Settings for fire drills: scheduled test pages that check that paging works and is fast enough."""

from typing import Annotated

from pydantic import AfterValidator, Field, model_validator

from fivenines_core.model.clock_times import parse_time_of_day, parse_weekdays, plain_spelling, refuse_zone_and_cron
from fivenines_core.model.input_kinds import Calendar, Words
from fivenines_core.model.settings import Frozen, Holds
from fivenines_core.model.time_zones import TimeZone

DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


def _clock_time(text: str) -> str:
    refuse_zone_and_cron(text)
    return f"{parse_time_of_day(text):%H:%M}"


def _day_names(words: tuple[str, ...]) -> tuple[str, ...]:
    ranges = plain_spelling(" ".join(words)).split()
    return tuple(DAYS[day] for word in ranges for day in parse_weekdays(word))


class FireDrill(Frozen):
    """A scheduled test page that takes the same routes, outbox and destinations as a real one."""

    at: Annotated[str, AfterValidator(_clock_time), Calendar.TIME_OF_DAY] = Field(
        "10:00",
        description="The time of day at which the test page is sent.",
    )
    time_zone: Annotated[TimeZone, Holds.PUBLIC] = Field(
        "UTC", description="The time zone of `at` and `days`. If omitted, the top-level `time_zone` applies."
    )
    days: Annotated[Words, AfterValidator(_day_names)] = Field(
        ("tue",),
        min_length=1,
        description="The days on which the test page is sent, such as tue, or mon-fri.",
    )
    scopes: tuple[dict[str, str], ...] = Field(
        (),
        description="The scopes, such as {zone: az1}, by which the test page is routed as if they had failed; "
        "successive drills use them in turn. Defaults to the whole region.",
    )
    objective_seconds: float = Field(
        30.0,
        gt=0,
        description="The time within which the test page must reach each destination. If the page takes longer, a "
        "ticket is opened.",
    )
    open_seconds: float = Field(
        120.0, gt=0, le=3600, description="How long the test incident stays open if nobody acknowledges it."
    )

    @model_validator(mode="after")
    def _check_open_seconds(self) -> FireDrill:
        if self.open_seconds < self.objective_seconds:
            raise ValueError(
                "open_seconds must be at least objective_seconds: otherwise a drill would end before its page could be late"
            )
        return self
