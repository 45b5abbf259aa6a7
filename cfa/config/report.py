"""Settings for the scheduled availability reports: their schedules, contents, formats and receivers."""

import datetime as dt
import hashlib
import importlib.util
import json
import re
from typing import Annotated, Any, Literal, NamedTuple, Self, get_args

from pydantic import BeforeValidator, Field, field_validator, model_validator

from cfa.config.destinations import Frozen, SmtpConfig, checked_url, is_mail_address
from cfa.config.hours import WEEKDAYS
from fivenines_core.model.settings import Folder, Holds, Public, Url
from fivenines_core.model.time_zones import TimeZone

Format = Literal["html", "csv", "json", "pdf", "xlsx", "parquet"]
FORMATS: tuple[Format, ...] = get_args(Format)
ScheduleUnit = Literal["week", "month", "quarter", "year"]
_CALENDAR_UNITS: tuple[ScheduleUnit, ...] = ("month", "quarter", "year")
_EVERY = re.compile(r"([a-z]{3,}?)s?\.?,?(?:\s+(?:at\s+)?(\d\d?)(?:[:.]([0-5]\d))?\s*([ap]m)?)?")


class Every(NamedTuple):
    """The period that an edition covers, and when it is written: at ``time``, ``days_later`` than the period's end."""

    unit: ScheduleUnit
    days_later: int
    time: dt.time


def parse_every(text: str) -> Every:
    """Parse a schedule such as ``Fri at 5 pm``, ``month`` or ``quarter 09:30``."""
    match = _EVERY.fullmatch(text.strip().lower())
    if match and (time := _time_of_day(int(match[2] or 8), int(match[3] or 0), match[4])):
        for unit in _CALENDAR_UNITS:
            if match[1] == unit:
                return Every(unit, 0, time)
        for days_after_monday, weekday in enumerate(WEEKDAYS):
            if weekday.startswith(match[1]):
                return Every("week", days_after_monday, time)
    raise ValueError(
        f"write a weekday and a time, such as 'monday 08:00', or 'month', 'quarter' or 'year', not {text!r}"
    )


def _time_of_day(hour: int, minute: int, am_or_pm: str | None) -> dt.time | None:
    if hour > (12 if am_or_pm else 23):
        return None
    if am_or_pm:
        hour = hour % 12 + (12 if am_or_pm == "pm" else 0)
    return dt.time(hour, minute)


def _split_items(value: Any) -> Any:
    texts = value if isinstance(value, list | tuple) else [value]
    return [item for text in texts for item in re.split(r"[,;\s]+", str(text)) if item]


def _split_formats(value: Any) -> Any:
    return [item.lower() for item in _split_items(value)]


class Receiver(Frozen):
    """One receiver of the report: mail addresses, a mail server, a folder or an S3 bucket."""

    addresses: Annotated[tuple[str, ...], BeforeValidator(_split_items), Holds.PUBLIC] = Field(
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
            if not is_mail_address(address):
                raise ValueError(f"{address!r} is not a mail address; write it like boss@example.org")
        return self


class Schedule(Frozen):
    """The time at which the report of the last week, month, quarter or year is written, and its form."""

    every: Public = Field(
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
    formats: Annotated[tuple[Format, ...], BeforeValidator(_split_formats, json_schema_input_type=str | list[str])] = (
        Field(
            (),
            description="The formats to write in addition to html. Defaults to xlsx, csv and json, and also pdf if "
            "the pdf extra is installed.",
        )
    )
    title: Public = Field("", max_length=100, description="The report's heading, which also begins the mail's subject.")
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
    services: tuple[Public, ...] = Field(
        (),
        description="The services that the report lists even if they have no data. This is filled in from the "
        "top-level `services` section.",
    )
    only: tuple[str, ...] = Field(
        (),
        description="The services and parts to which the report is limited. This is filled in from the report's "
        "`services`.",
    )

    @property
    def content(self) -> str:
        """A digest of what the readers may see; empty if that is everything."""
        return _digest(self.public, *sorted(set(self.only))) if self.only or self.public else ""

    @property
    def key(self) -> str:
        """The part of file names that sets this report apart from others; empty for the full one without a title."""
        words = re.findall("[a-z0-9]+", self.title.lower()[:40])
        return "-".join((*words, _digest(self.title, self.content))) if self.title or self.content else ""

    @property
    def id(self) -> str:
        """The name that no other report of the configuration has."""
        return f"{self.unit}-{self.key}".rstrip("-")


def _digest(*values: object) -> str:
    return hashlib.sha256(json.dumps(values).encode()).hexdigest()[:12]
