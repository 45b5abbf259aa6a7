"""Settings for when a service pages and how its pages describe it: the ``cfa.alerts`` section of ``fivenines.yaml``."""

import re
from typing import TYPE_CHECKING, Annotated, Literal
from urllib.parse import urlsplit

from pydantic import AfterValidator, Field
from pydantic.json_schema import SkipJsonSchema

from cfa.config.window import Window
from fivenines_core.model.input_kinds import ListOf, Names
from fivenines_core.model.inventory import ClusterObject
from fivenines_core.model.settings import Frozen, Holds, Public
from fivenines_core.wire.traffic import ALL_SOURCES, EvidenceSource, WhenTrafficStops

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


def _source_names(names: tuple[str, ...]) -> tuple[str, ...]:
    """Accept ``counters``, the setting's name, for ``servers``."""
    if not names:
        raise ValueError("name at least one of checks, servers and clients")
    return tuple("servers" if name == "counters" else name for name in names)


if TYPE_CHECKING:
    _SourceName = EvidenceSource
else:
    _SourceName = Literal[EvidenceSource, "counters"]
UptimeSources = Annotated[tuple[_SourceName, ...], ListOf.WORDS, AfterValidator(_source_names)]
MAX_LINE_CHARS = 60
Line = Annotated[str, Field(max_length=MAX_LINE_CHARS), AfterValidator(_validate_line)]
Link = Annotated[str, Field(max_length=500), AfterValidator(_validate_link)]


class ServiceSettings(Frozen):
    """Settings that are written alike in a service, in ``defaults`` and in ``cfa.alerts``. None means not set."""

    quorum: int | None = Field(
        None,
        ge=1,
        description="How many canary locations must see a check fail before it pages. Defaults to a majority of "
        "the locations.",
    )
    runbook: Annotated[Link | None, Holds.PUBLIC] = Field(
        None, description="The URL of the instructions that pages link to, such as https://wiki.example/shop."
    )
    owner: Annotated[Line | None, Holds.PUBLIC] = Field(
        None, description="The team or person responsible for the service, named in pages."
    )
    window: Annotated[Window | None, Holds.PUBLIC] = Field(
        None,
        description="The time that the error budgets cover: 7 to 90 rolling days such as 28d, or the calendar's month "
        "or quarter. Defaults to 30d.",
    )


class AlertSettings(ServiceSettings):
    """The delay before a service pages, the interval between reminders, and its runbook and owner."""

    page_after_seconds: float | None = Field(
        None,
        ge=0,
        description="How long the service must be down before it pages. If unset, the time is derived from the "
        "service's availability objective.",
    )
    remind_seconds: float | None = Field(
        None,
        ge=0,
        description="The time between repeats of an unacknowledged page. Defaults to one hour; 0 turns repeats off.",
    )


class ServiceAlertSettings(AlertSettings):
    """The alert settings of one service. Those that are not set come from ``cfa.alerts.default``."""

    title: Annotated[Line | None, Holds.PUBLIC] = Field(None, description="The name that people read, in any language.")
    team: Public = Field("", description="The team under which the service is listed. It does not affect routing.")
    group: Annotated[Line | None, Holds.PUBLIC] = Field(None, description="The title of the service's group.")
    needs: Names = Field((), description="The services that this service depends on.")
    uptime_from: UptimeSources = Field(ALL_SOURCES, description="The sources whose failures count as downtime.")
    when_traffic_stops: WhenTrafficStops = Field("page", description="What to send when its good requests go missing.")
    notifies: bool = Field(True, description="If false, no destination gets a page or a ticket about the service.")
    discovered_from: SkipJsonSchema[tuple[ClusterObject, ...]] = ()
    """The objects in Kubernetes that serve its host. Users do not write it."""


class Alerts(Frozen):
    """Alert settings for all services, and for individual ones."""

    default: AlertSettings = AlertSettings()
    services: dict[str, ServiceAlertSettings] = Field({}, description="Maps a service to its own alert settings.")
    teams: Annotated[dict[str, Line], Holds.PUBLIC] = Field({}, description="Maps a team to its title.")

    def of(self, service: str) -> ServiceAlertSettings:
        """Return a service's settings, with the defaults where it has none of its own."""
        own = self.services.get(service) or ServiceAlertSettings()
        return own.model_copy(update={name: value for name, value in self.default if getattr(own, name) is None})
