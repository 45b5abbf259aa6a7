"""The console and Grafana settings in ``fivenines.yaml``."""

from pathlib import Path
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field
from pydantic.json_schema import SkipJsonSchema


class Frozen(BaseModel):
    """Base class for settings: immutable, and unknown keys are rejected."""

    model_config = ConfigDict(frozen=True, extra="forbid", defer_build=True)


class ConsoleConfig(Frozen):
    """Settings of the built-in web console, which displays data from the alarm engine's HTTP API."""

    host: str = "127.0.0.1"
    port: int = Field(8080, ge=1, le=65535)
    cfa: str = "http://127.0.0.1:8082"
    cfa_token_file: Path | None = Field(
        None,
        description="The file with the token for reading from the alarm engine. It is needed if "
        "cfa.read_token_file is set.",
    )
    read_token_file: Path | None = Field(
        None, description="The file with the console's login password. If unset, no login is needed."
    )
    region: str | None = Field(None, description="The region that this console shows, as a key of `regions`.")
    regions: dict[str, Annotated[str, Field(pattern="^https?://")]] = Field(
        {}, description="Maps each region to the URL of its console, for the links in the page header."
    )
    show_drills: bool = Field(
        False, description="Whether the home page says how to start a drill. It is turned on with the bundled store."
    )
    status_title: str = Field("Service status", description="The heading of the /status page.")
    status_logo_file: Path | None = Field(
        None, description="A logo for the /status page: a PNG, JPEG, WebP or SVG file of up to 1 MB."
    )
    renamed: SkipJsonSchema[dict[str, str]] = {}
    """Maps each former name of a service to its current name. It is derived from ``was``."""
    public_services: tuple[str, ...] = Field(
        (),
        max_length=100,
        description="The services that the /status page shows without a login. If empty, the page shows all "
        "services and is protected by the console's login.",
    )

    @property
    def published(self) -> tuple[str, ...]:
        """The current names of ``public_services``."""
        return tuple(dict.fromkeys(self.renamed.get(name, name) for name in self.public_services))


class GrafanaConfig(Frozen):
    """The Grafana instance and folder that ``fivenines dashboards push`` sends the dashboards to."""

    url: str = "http://127.0.0.1:3000"
    token_file: Path | None = None
    folder: str = "fivenines"
