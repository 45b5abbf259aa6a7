"""The ``defaults`` section: settings that a service may set for itself, or inherit with all others (pure)."""

from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from canary.config.connection import ProxySettings
from canary.config.locations import LocationChoice
from canary.web.request import Follow
from cfa.config.alerts import ServiceSettings
from fivenines.config.ratios import parse_objective
from fivenines_core.io.quantities import parse_seconds
from fivenines_core.model.input_kinds import Duration
from fivenines_core.model.settings import CaFile, Holds, Inherited, NeededBy, Public, fields_with


def _parse_positive_seconds(value: Any) -> float:
    if not (seconds := parse_seconds(value)):
        raise ValueError("write a duration longer than 0, such as 10s")
    return seconds


def _parse_reminder(value: Any) -> float:
    if str(value).lower() in ("off", "no", "false", "never"):
        return 0.0
    try:
        return parse_seconds(value)
    except ValueError as error:
        raise ValueError(f"{error}, or off") from None


Objective = Annotated[float, BeforeValidator(parse_objective, json_schema_input_type=str | float)]
Seconds = Annotated[float, BeforeValidator(parse_seconds, json_schema_input_type=str | float)]
PositiveSeconds = Annotated[float, BeforeValidator(_parse_positive_seconds, json_schema_input_type=str | float)]
_Reminder = Annotated[float, BeforeValidator(_parse_reminder, json_schema_input_type=str | float | bool)]


class Defaults(ServiceSettings, ProxySettings, LocationChoice):
    """Settings for all services. A service's own setting takes precedence, and a check's own over both."""

    objective: Annotated[Objective | None, Holds.PUBLIC] = Field(
        None, description="The availability target, such as 99.9 % or 0.999. Defaults to cfa.objectives.default."
    )
    every: Annotated[PositiveSeconds | None, Duration.SECONDS, Holds.PUBLIC] = Field(
        None, description="The interval between probes of each check, such as 10s. Defaults to canary.cadence_seconds."
    )
    within: Annotated[PositiveSeconds | None, Duration.TIMEOUT, Holds.PUBLIC] = Field(
        None, description="The timeout of each check, such as 10s. Defaults to canary.deadline_seconds."
    )
    ca_file: Annotated[CaFile | None, NeededBy.PROBES] = Field(
        None,
        description="The CA file that verifies the certificates in https:// and tls:// checks. Defaults to the "
        "system's CAs.",
    )
    excerpt: Annotated[bool, NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] = Field(
        True,
        description="If true, a failed check carries the start of the response and a few of its headers, without "
        "secrets. Turn it off if responses may hold personal data.",
    )
    follow: Annotated[Follow | None, NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] = Field(
        None,
        description="Follow redirects in HTTP checks: true, or their maximum number. By default, a redirect fails.",
    )
    verify: Annotated[bool, NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] = Field(
        True, description="If false, checks accept any certificate."
    )
    min_days: Annotated[float | None, NeededBy.PROBES, Inherited.IF_NOT_WRITTEN] = Field(
        None, ge=0, description="A ticket is opened when a certificate expires in fewer than this many days."
    )
    page_after: Annotated[Seconds | None, Duration.SECONDS, Holds.PUBLIC] = Field(
        None,
        description="How long checks must fail before they page, such as 2m. If unset, the time is derived from "
        "the availability objective.",
    )
    remind: Annotated[_Reminder | None, Duration.MINUTES, Holds.PUBLIC] = Field(
        None, description="The time between repeats of an unacknowledged page, or off for no repeats. Defaults to 1h."
    )
    team: Annotated[Public | None, NeededBy.ALL] = Field(
        None, description="The entry of `teams` that is notified. Its title is the default `owner`."
    )

    @property
    def alert_settings(self) -> dict[str, Any]:
        """The alert settings that are set, under their names in ``cfa.alerts``."""
        settings = {name: getattr(self, name) for name in ServiceSettings.model_fields}
        settings |= {"page_after_seconds": self.page_after, "remind_seconds": self.remind}
        return {key: value for key, value in settings.items() if value is not None}


SHARED_OPTIONS = fields_with(Defaults, Inherited.IF_NOT_WRITTEN)
"""Settings of which the nearest one that is written wins, even if it is false or null."""
