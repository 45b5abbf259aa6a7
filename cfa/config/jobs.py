"""Settings of the jobs that report by heartbeat: the ``cfa.jobs`` section of ``fivenines.yaml`` (pure)."""

from typing import Annotated, Literal, Self

from pydantic import AfterValidator, Field, model_validator

from fivenines_core.model.job_schedule import JobSchedule, validate_cron
from fivenines_core.model.settings import Frozen, Holds, TokenFile
from fivenines_core.model.time_zones import TimeZone

DEFAULT_GRACE_SECONDS = 3_600.0
Cron = Annotated[str, AfterValidator(validate_cron)]


class JobSettings(Frozen):
    """The schedule of a job's pings, and the token that identifies it."""

    every_seconds: float | None = Field(None, gt=0, description="The time from one successful ping to the next.")
    cron: Annotated[Cron | None, Holds.PUBLIC] = Field(
        None, description="The job's schedule as a cron expression, instead of every_seconds."
    )
    time_zone: Annotated[TimeZone | None, Holds.PUBLIC] = Field(
        None, description="The time zone of cron. Defaults to cfa.time_zone."
    )
    grace_seconds: float = Field(DEFAULT_GRACE_SECONDS, gt=0, description="How late a ping may be before it pages.")
    methods: Literal["POST"] | None = Field(
        None, description="POST refuses other requests, such as a link preview's. By default GET and HEAD count too."
    )
    token_file: TokenFile | None = Field(None, description="The file with the token in the job's ping URL.")
    token_sha256: str | None = Field(
        None, pattern="^[0-9a-f]{64}$", repr=False, description="The token's SHA-256 digest, instead of token_file."
    )

    @model_validator(mode="after")
    def _require_schedule_and_token(self) -> Self:
        if (self.every_seconds is None) == (self.cron is None):
            raise ValueError("write either every_seconds or cron")
        if (self.token_file is None) == (self.token_sha256 is None):
            raise ValueError("write either token_file or token_sha256")
        return self

    def schedule(self, default_time_zone: str) -> JobSchedule:
        """Return the job's schedule, without its token."""
        return JobSchedule(
            every_seconds=self.every_seconds,
            cron=self.cron,
            time_zone=self.time_zone or default_time_zone,
            grace_seconds=self.grace_seconds,
        )
