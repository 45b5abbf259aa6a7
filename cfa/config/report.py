"""Settings for the scheduled availability reports: their schedules, contents, formats and receivers."""

import hashlib
import importlib.util
import json
import re
from typing import Annotated, Literal, Self, get_args

from pydantic import Field, field_validator, model_validator

from cfa.config.destinations import SmtpConfig, check_mail_address, checked_url
from cfa.config.report_schedule import ScheduleUnit, parse_every
from fivenines_core.model.input_kinds import MAY_BE_EMPTY, Calendar, Line, ListOf, Names, Recipients
from fivenines_core.model.settings import Folder, Frozen, Holds, Public, Url
from fivenines_core.model.time_zones import TimeZone

Format = Literal["html", "csv", "json", "pdf", "xlsx", "parquet"]
FORMATS: tuple[Format, ...] = get_args(Format)


class Receiver(Frozen):
    """One receiver of the report: mail addresses, a mail server, a folder or an S3 bucket."""

    addresses: Recipients = Field(
        (),
        description="The mail addresses to send the report to. The mail goes through the server of the first mail "
        "destination for notifications, or else through this machine's mail server.",
    )
    smtp: SmtpConfig | None = Field(
        None, description="A separate mail server, with its recipients, through which to send the report."
    )
    folder: Folder | None = None
    bucket: str | None = Field(
        None,
        pattern=r"^s3://[^/@?\s]+(/.*)?$",
        description="The S3 location to upload the report to, as s3://BUCKET/PREFIX.",
    )
    endpoint_url: Url | None = Field(None, description="The URL of the S3 endpoint, for a bucket that is not at AWS.")
    region: Public | None = Field(None, description="The region of the bucket.")

    @model_validator(mode="after")
    def _check_single_target(self) -> Self:
        if sum(bool(value) for name, value in self if name not in ("endpoint_url", "region")) != 1:
            raise ValueError("name one place in each entry: boss@example.org, ./reports or s3://BUCKET/PREFIX")
        if (self.endpoint_url or self.region) and not self.bucket:
            raise ValueError("endpoint_url and region belong to a bucket")
        if self.endpoint_url:
            checked_url(self.endpoint_url)
        for address in self.addresses:
            check_mail_address(address, example="boss@example.org")
        return self


class Schedule(Frozen):
    """The time at which the report of the last week, month, quarter or year is written, and its form."""

    every: Annotated[Public, Calendar.SCHEDULE] = Field(
        "monday 08:00",
        description="The weekday and time at which last week's report is written, such as monday 08:00. "
        "With month, or month 09:30, last month's report is written on the first day of each month. "
        "The values quarter and year work in the same way.",
    )
    time_zone: Annotated[TimeZone, Holds.PUBLIC] = Field(
        "UTC",
        description="The time zone of the schedule and of the report's weeks and days. If omitted, the top-level "
        "`time_zone` applies.",
    )
    formats: Annotated[tuple[Format, ...], ListOf.WORDS, MAY_BE_EMPTY] = Field(
        (),
        description="The formats to write in addition to html. Defaults to xlsx, csv and json, and also pdf if "
        "the pdf extra is installed.",
    )
    title: Public = Field("", max_length=100, description="The report's heading, which also begins the mail's subject.")
    group: Annotated[Line | None, Holds.PUBLIC] = Field(
        None,
        description="The title of the group to whose services the report is limited, as at the end of each period.",
    )
    public: bool = Field(
        False,
        description="Set this for a report to customers. It then holds no note, response, address or other service.",
    )

    @property
    def unit(self) -> ScheduleUnit:
        """The period that one edition covers."""
        return parse_every(self.every).unit

    @field_validator("every")
    @classmethod
    def _check_every(cls, text: str) -> str:
        parse_every(text)
        return text

    @field_validator("formats")
    @classmethod
    def _check_formats_installed(cls, formats: tuple[Format, ...]) -> tuple[Format, ...]:
        if "pdf" in formats and importlib.util.find_spec("weasyprint") is None:
            raise ValueError("pdf needs an extra: python -m pip install 'weasyprint>=66'")
        return formats


class ReportConfig(Schedule):
    """One scheduled report. The console lists it whether or not it has receivers."""

    to: tuple[Receiver, ...] = ()
    services: Names = Field(
        (),
        description="The services that the report lists even if they have no data. This is filled in from the "
        "top-level `services` section.",
    )
    only: Names = Field(
        (),
        description="The services and parts to which the report is limited. This is filled in from the report's "
        "`services`.",
    )
    team: Public | None = Field(
        None, description="The team whose discovered services it also has. This is filled in from the report's `team`."
    )

    @property
    def content(self) -> str:
        """A digest of what the readers may see; empty if that is everything."""
        if self.group is not None:  # a report stays the same one when its group's members change
            return _digest("group", self.group)
        if self.team is not None and not self.only:  # all services of this team are discovered
            return _digest("team", self.team)
        return _digest(self.public, *sorted(set(self.only))) if self.only or self.public else ""

    @property
    def heading(self) -> str:
        """Its title, or else that of its group."""
        return self.title or self.group or ""

    @property
    def key(self) -> str:
        """The part of file names that sets this report apart from others; empty for the full one without a title."""
        words = re.findall("[a-z0-9]+", self.heading.lower()[:40])
        return "-".join((*words, _digest(self.title, self.content))) if self.title or self.content else ""

    @property
    def id(self) -> str:
        """The name that no other report of the configuration has."""
        return f"{self.unit}-{self.key}".rstrip("-")

    @property
    def shows_everything(self) -> bool:
        """True if it is neither public nor limited by ``only``, ``team`` or ``group``."""
        return not self.content

    @property
    def is_plain_weekly(self) -> bool:
        """True if it is the weekly report that shows everything and has no title."""
        return self.id == "week"


def _digest(*values: object) -> str:
    return hashlib.sha256(json.dumps(values).encode()).hexdigest()[:12]
