"""The dashboards' section of ``fivenines.yaml``."""

from pathlib import Path
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field


class Frozen(BaseModel):
    """Configuration is read once and never changed."""

    model_config = ConfigDict(frozen=True, extra="forbid")


class ConsoleConfig(Frozen):
    """The built-in console: it reads the alarm engine's API over HTTP and shows it."""

    host: str = "127.0.0.1"
    port: int = Field(8080, ge=1, le=65535)
    cfa: str = "http://127.0.0.1:8082"
    cfa_token_file: Path | None = Field(None, description="the token of cfa.read_token_file, if that is set")
    read_token_file: Path | None = Field(None, description="the password of the login; none: everyone may read")
    region: str | None = Field(None, description="which of `regions` this console shows")
    regions: dict[str, Annotated[str, Field(pattern="^https?://")]] = Field(
        {}, description="region → URL of its console, for links in the header"
    )
    status_title: str = Field("Service status", description="the heading of /status")
    public_services: tuple[str, ...] = Field(
        (), max_length=100, description="what /status shows without a login; none: all services, behind the login"
    )


class GrafanaConfig(Frozen):
    """Where ``fivenines dashboards push`` sends the dashboards."""

    url: str = "http://127.0.0.1:3000"
    token_file: Path | None = None
    folder: str = "fivenines"
