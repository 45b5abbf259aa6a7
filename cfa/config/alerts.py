"""Settings for when a service pages and how its pages describe it: the ``cfa.alerts`` section of ``fivenines.yaml``."""

import re
from typing import Annotated
from urllib.parse import urlsplit

from pydantic import AfterValidator, Field

from cfa.config.destinations import Frozen

_CONTROLS = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")
"""Line breaks, terminal escapes and overrides of the writing direction. Joiners, which some scripts need, are allowed."""


def _validate_line(text: str) -> str:
    if not (line := text.strip()) or _CONTROLS.search(line):
        raise ValueError("write one line of text, without control characters")
    return line


def _validate_link(url: str) -> str:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https") or not parts.hostname or not url.isprintable() or " " in url:
        raise ValueError("write an http:// or https:// URL without spaces, such as https://wiki.example/shop")
    if parts.username is not None:
        raise ValueError("remove the user name and password: this URL is shown in every page")
    return url


Line = Annotated[str, Field(max_length=60), AfterValidator(_validate_line)]
Link = Annotated[str, Field(max_length=500), AfterValidator(_validate_link)]


class AlertSettings(Frozen):
    """The delay before a service pages, the interval between reminders, and its runbook and owner."""

    page_after_seconds: float | None = Field(
        None,
        ge=0,
        description="How long the service must be down before it pages. If unset, the time is derived from the "
        "service's availability objective.",
    )
    quorum: int | None = Field(
        None,
        ge=1,
        description="How many canary locations must see a failure before the service pages. Defaults to a "
        "majority of the locations.",
    )
    remind_seconds: float | None = Field(
        None,
        ge=0,
        description="The time between repeats of an unacknowledged page. Defaults to one hour; 0 turns repeats off.",
    )
    runbook: Link | None = Field(None, description="The URL of the instructions that pages link to.")
    owner: Line | None = Field(None, description="The team or person responsible for the service.")


class ServiceAlertSettings(AlertSettings):
    """The alert settings of one service. Those that are not set come from ``cfa.alerts.default``."""

    title: Line | None = Field(None, description="The name that people read, in any language.")
    team: str = Field("", description="The team under which the service is listed. It does not affect routing.")
    needs: tuple[str, ...] = Field((), description="The services that this service depends on.")


class Alerts(Frozen):
    """Alert settings for all services, and for individual ones."""

    default: AlertSettings = AlertSettings()
    services: dict[str, ServiceAlertSettings] = Field({}, description="Maps a service to its own alert settings.")
    teams: dict[str, Line] = Field({}, description="Maps a team to its title.")
