"""Settings for fire drills: scheduled test pages that check that paging works and is fast enough."""

from typing import Annotated, Literal

from pydantic import Field, model_validator

from cfa.config.destinations import Frozen
from fivenines_core.model.settings import Holds
from fivenines_core.model.time_zones import TimeZone

Day = Literal["mon", "tue", "wed", "thu", "fri", "sat", "sun"]
DAYS: tuple[Day, ...] = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


class FireDrill(Frozen):
    """A scheduled test page that takes the same routes, outbox and destinations as a real one."""

    at: str = Field(
        "10:00",
        pattern=r"^([01]\d|2[0-3]):[0-5]\d$",
        description="The time of day at which the test page is sent.",
    )
    time_zone: Annotated[TimeZone, Holds.PUBLIC] = Field(
        "UTC", description="The time zone of `at` and `days`. If omitted, the top-level `time_zone` applies."
    )
    days: tuple[Day, ...] = Field(
        ("tue",),
        min_length=1,
        description="The days on which the test page is sent: mon, tue, wed, thu, fri, sat or sun.",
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
    def _check_open_seconds(self) -> "FireDrill":
        if self.open_seconds < self.objective_seconds:
            raise ValueError(
                "open_seconds must be at least objective_seconds: otherwise a drill would end before its page could be late"
            )
        return self
