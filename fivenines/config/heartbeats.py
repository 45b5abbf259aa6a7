"""Parse a service's ``heartbeat`` setting and expand it into the alarm engine's ``cfa.jobs`` (pure)."""

from typing import Annotated, Any, Literal, Self

from pydantic import AfterValidator, BeforeValidator, Field, model_validator

from cfa.config.jobs import DEFAULT_GRACE_SECONDS, Cron
from fivenines_core.io.quantities import parse_seconds
from fivenines_core.model.input_kinds import Duration
from fivenines_core.model.ping_token import validate_ping_token
from fivenines_core.model.secret_digest import secret_digest
from fivenines_core.model.settings import Frozen, Holds, NeededBy, TokenFile
from fivenines_core.model.time_zones import TimeZone

_EXAMPLE = "{every: 24h, grace: 1h, token_file: backup_token}"


def _parse_duration(value: Any) -> float:
    if (seconds := parse_seconds(value)) < 1:
        raise ValueError("write a duration of at least 1s, such as 1h")
    return seconds


def _refuse_other_methods(value: object) -> object:
    if value not in ("POST", None):
        raise ValueError("write 'POST' to accept nothing else, or remove methods to accept GET, HEAD and POST")
    return value


_Duration = Annotated[float, BeforeValidator(_parse_duration, json_schema_input_type=str | float), Duration.MINUTES]


class JobHeartbeat(Frozen):
    """A job, such as a nightly backup, that reports each run to /ping/TOKEN. One missed or failed run pages."""

    every: Annotated[_Duration | None, Holds.PUBLIC] = Field(
        None, description="The time from one successful ping to the next, such as 24h."
    )
    cron: Annotated[Cron | None, Holds.PUBLIC] = Field(
        None, description='The schedule as in a crontab, such as "0 2 * * *", instead of every.'
    )
    time_zone: Annotated[TimeZone | None, Holds.PUBLIC] = Field(
        None, description="The time zone of cron. Defaults to the top-level time_zone."
    )
    grace: Annotated[_Duration, Holds.PUBLIC] = Field(
        DEFAULT_GRACE_SECONDS, description="How late a ping may be, and how long a run may take after /start."
    )
    methods: Annotated[Literal["POST"] | None, BeforeValidator(_refuse_other_methods)] = Field(
        None, description="POST refuses other requests, such as a link preview's. By default GET and HEAD count too."
    )
    token_file: Annotated[TokenFile | None, NeededBy.NOTIFICATIONS] = Field(
        None, description="The file with the secret token in the job's ping URL."
    )
    token: Annotated[str, AfterValidator(validate_ping_token), Holds.SECRET, NeededBy.NOTIFICATIONS] | None = Field(
        None, repr=False, description="The token itself, usually as ${NAME}, instead of token_file."
    )

    @model_validator(mode="before")
    @classmethod
    def _require_mapping(cls, value: Any) -> Any:
        if not isinstance(value, dict | cls):
            raise ValueError(f"write the job's schedule and token: {_EXAMPLE}")  # noqa: TRY004 -- pydantic needs a ValueError
        return value

    @model_validator(mode="after")
    def _require_schedule_and_token(self) -> Self:
        if (self.every is None) == (self.cron is None):
            raise ValueError('write the schedule once: either every: 24h, or cron: "0 2 * * *"')
        if self.time_zone and not self.cron:
            raise ValueError("time_zone applies to cron, and this heartbeat has every; remove it")
        if (self.token_file is None) == (self.token is None):
            raise ValueError(
                "name the token of the ping URL once: either token_file: backup_token (make it with "
                "`openssl rand -hex 16 > backup_token`), or token: ${BACKUP_TOKEN}"
            )
        return self

    @property
    def settings(self) -> dict[str, Any]:
        """The job's entry in ``cfa.jobs``, which has only the digest of a written token."""
        return {
            "every_seconds": self.every,
            "cron": self.cron,
            "time_zone": self.time_zone,
            "grace_seconds": self.grace,
            "methods": self.methods,
            "token_file": self.token_file and str(self.token_file),
            "token_sha256": self.token and secret_digest(self.token),
        }
