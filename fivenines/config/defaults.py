"""The ``defaults`` section: settings that a service may set for itself, or inherit with all others (pure)."""

from pathlib import Path
from typing import Annotated, Any

from pydantic import BeforeValidator, Field

from canary.config.connection import ProxySettings
from canary.config.locations import LocationChoice
from canary.web.request import Follow
from cfa.config.alerts import Line, Link
from fivenines.config.durations import parse_seconds
from fivenines.config.ratios import parse_objective


def _parse_positive_seconds(value: Any) -> float:
    if not (seconds := parse_seconds(value)):
        raise ValueError("write a duration longer than 0, such as 10s")
    return seconds


def _parse_reminder(value: Any) -> float:
    if str(value).lower() in ("off", "no", "false", "never"):
        return 0.0
    try:
        return parse_seconds(value)
    except ValueError:
        raise ValueError(f"write a duration such as 30m or 4h, or off, not '{value}'") from None


Objective = Annotated[float, BeforeValidator(parse_objective, json_schema_input_type=str | float)]
_Seconds = Annotated[float, BeforeValidator(parse_seconds, json_schema_input_type=str | float)]
PositiveSeconds = Annotated[float, BeforeValidator(_parse_positive_seconds, json_schema_input_type=str | float)]
_Reminder = Annotated[float, BeforeValidator(_parse_reminder, json_schema_input_type=str | float | bool)]


class Defaults(ProxySettings, LocationChoice):
    """Settings for all services. A service's own setting takes precedence, and a check's own over both."""

    objective: Objective | None = Field(
        None, description="The availability target, such as 99.9 % or 0.999. Defaults to cfa.objectives.default."
    )
    every: PositiveSeconds | None = Field(
        None, description="The interval between probes of each check, such as 10s. Defaults to canary.cadence_seconds."
    )
    within: PositiveSeconds | None = Field(
        None, description="The timeout of each check, such as 10s. Defaults to canary.deadline_seconds."
    )
    ca_file: Path | None = Field(
        None,
        description="The CA file that verifies the certificates in https:// and tls:// checks. Defaults to the "
        "system's CAs.",
    )
    excerpt: bool = Field(
        True,
        description="If true, a failed check carries the start of the response and a few of its headers, without "
        "secrets. Turn it off if responses may hold personal data.",
    )
    follow: Follow | None = Field(
        None,
        description="Follow redirects in HTTP checks: true, or their maximum number. By default, a redirect fails.",
    )
    verify: bool = Field(True, description="If false, checks accept any certificate.")
    min_days: float | None = Field(
        None, ge=0, description="A ticket is opened when a certificate expires in fewer than this many days."
    )
    page_after: _Seconds | None = Field(
        None,
        description="How long checks must fail before they page, such as 2m. If unset, the time is derived from "
        "the availability objective.",
    )
    quorum: int | None = Field(
        None,
        ge=1,
        description="How many canary locations must see a check fail before it pages. Defaults to a majority of "
        "the locations.",
    )
    remind: _Reminder | None = Field(
        None, description="The time between repeats of an unacknowledged page, or off for no repeats. Defaults to 1h."
    )
    runbook: Link | None = Field(
        None, description="The URL of the instructions that pages link to, such as https://wiki.example/shop."
    )
    owner: Line | None = Field(None, description="The team or person responsible for the service, named in pages.")
    team: str | None = Field(
        None, description="The entry of `teams` that is notified. Its title is the default `owner`."
    )

    @property
    def alert_settings(self) -> dict[str, Any]:
        """The alert settings that are set, under their names in ``cfa.alerts``."""
        settings = {
            "page_after_seconds": self.page_after,
            "quorum": self.quorum,
            "remind_seconds": self.remind,
            "runbook": self.runbook,
            "owner": self.owner,
        }
        return {key: value for key, value in settings.items() if value is not None}
