"""The ``backup`` settings: where and how often backups are written (pure)."""

import re
from typing import Annotated, Any, Self

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, field_validator, model_validator

from cfa.config.destinations import checked_url
from fivenines_core.io.quantities import parse_seconds
from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.input_kinds import Duration, FilePlace
from fivenines_core.model.settings import Holds, Public, Url

MIN_INTERVAL_SECONDS = 60.0
_BUCKET_URL = re.compile(r"s3://[^/@?:\s]+(/[^?]*)?")


def checked_location(text: str) -> str:
    """Return a path or an ``s3://`` URL in its plain form. Raises ``ValueError`` for anything else."""
    location = expand_home(text.strip().removeprefix("file://"))
    if not location or ("://" in location and not _BUCKET_URL.fullmatch(location)):
        raise ValueError("write a path (/var/backups/fivenines) or s3://BUCKET/PREFIX")
    return location


def _parse_interval(value: Any) -> float:
    if (seconds := parse_seconds(value)) < MIN_INTERVAL_SECONDS:
        raise ValueError(f"'{value}' is less than a minute; write a duration such as 24h")
    return seconds


class BackupConfig(BaseModel):
    """The schedule of backups (docs/reference/backup.md). They hold secrets."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    to: Annotated[Public, FilePlace.BACKUPS] = Field(
        description="The folder or s3://BUCKET/PREFIX that receives the backups."
    )
    every: Annotated[
        float, BeforeValidator(_parse_interval, json_schema_input_type=str | float), Duration.MINUTES, Holds.PUBLIC
    ] = Field(86400.0, description="The time from one backup to the next, such as 24h.")
    keep: int = Field(14, ge=1, description="The number of scheduled backups to keep. Older ones are deleted.")
    endpoint_url: Url | None = Field(None, description="The URL of the S3 endpoint, for a bucket that is not at AWS.")
    region: Public | None = Field(None, description="The region of the bucket. If omitted, it is looked up.")

    @field_validator("to")
    @classmethod
    def _check_location(cls, text: str) -> str:
        return checked_location(text)

    @model_validator(mode="after")
    def _check_bucket_settings(self) -> Self:
        if (self.endpoint_url or self.region) and not self.to.startswith("s3://"):
            raise ValueError("endpoint_url and region belong to a bucket; write to: s3://BUCKET/PREFIX")
        if self.endpoint_url:
            checked_url(self.endpoint_url)
        return self


def _expand(value: Any) -> Any:
    return {"to": value} if isinstance(value, str) else value


Backup = Annotated[
    BackupConfig, BeforeValidator(_expand, json_schema_input_type=Annotated[str, FilePlace.BACKUPS] | BackupConfig)
]
"""The settings, or only the value of ``to``."""
