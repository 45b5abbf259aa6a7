"""Declare a flag as a list of names, a duration, a time or a recipient (shell).

All flags of one kind accept the same forms and give the same warnings. A list of names is split beforehand. The
other kinds arrive as typed, and the command asks for their value when it is ready: a time needs ``time_zone`` first.
"""

import contextlib
import re
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from typing import Any

import typer

from fivenines.commands.shared.output import exit_on, fail
from fivenines.commands.shared.time_forms import parse_time
from fivenines_core.io.quantities import parse_duration, thousands_doubt
from fivenines_core.model.clock_times import time_of_day_doubt
from fivenines_core.model.name_lists import split_names, split_recipients

_TIME_EXAMPLES = "2026-11-24T12:00:00Z, '2026-11-24 13:00', 'today 2pm', 'sun 02:00', '5m ago' or now"
_HALF_DAY = timedelta(hours=12)
_HOUR_OF_EITHER_HALF = re.compile(r"([7-9]|1[0-2])[:.][0-5]\d")
"""A time from 7:00 to 12:59 without am or pm. It gets a warning only if it ends a span of more than twelve hours."""
_START_OF_PART = re.compile(r"[\w.-]*/")
# This finds the -14:00 in "2026-11-24 13:00-14:00", which is read as an offset from UTC but may be meant as a range.
_NEGATIVE_OFFSET = re.compile(r"(?i)\S[ t]+[\d:.]+(?: ?[ap]m)? ?([-/]\d[\d:]*)(?: [a-z/_]+)?\s*$")


def warn(flag: str, doubt: str) -> None:
    """Say that a flag's value is accepted, but may not be what was meant."""
    typer.echo(f"warning: {flag}: {doubt}", err=True)


@dataclass(frozen=True)
class _Typed:
    """A flag and the text that was typed for it. Like that text, it is false if it is empty."""

    flag: str
    text: str

    def __str__(self) -> str:
        return self.text

    def __bool__(self) -> bool:
        return bool(self.text)


@dataclass(frozen=True)
class Duration(_Typed):
    """The value of a :func:`duration_option`."""

    unit: str = ""
    """The unit of a bare number. Without one, a bare number is refused."""

    def seconds(self) -> float:
        """Return the duration, or exit with status 2."""
        if doubt := thousands_doubt(self.text):
            warn(self.flag, doubt)
        with exit_on(ValueError, prefix=self.flag):
            return parse_duration(self._with_unit())

    def _with_unit(self) -> str:
        text = self.text.strip()
        if not re.fullmatch(r"[0-9]*\.?[0-9]+", text):
            return text
        if float(text) == 0:
            return "0s"
        if not self.unit:
            raise ValueError(f"{text} needs a unit; write it like {text}m or {text}h")
        if self.unit == "s":
            warn(self.flag, f"{text} is read as seconds; write {text}s or {text}m")
        return text + self.unit


@dataclass(frozen=True)
class Time(_Typed):
    """The value of a :func:`time_option`."""

    dates_are_utc: bool = False
    """True where the manual says that a date without a zone is UTC. Scripts rely on that."""
    may_be_age: bool = False
    """True if ``6h`` means ``6h ago``. Elsewhere it could be meant as a length, or as six o'clock."""

    def read(self, now: datetime, after: datetime | None = None) -> datetime:
        """Return the time, or exit with status 2. ``now`` must be in ``time_zone``; see :func:`parse_time`."""
        at = self._parse(now, after)
        self._warn_of_small_hour()
        return at

    def read_as_end(self, now: datetime, start: datetime) -> datetime:
        """Return the end of a span that begins at ``start``, or exit with status 2."""
        if re.fullmatch(r"\d{4}[-/]\d\d?[-/]\d\d?", self.text.strip()):
            warn(self.flag, f"{self.text} is read as the start of that day, which is not included; add a time of day")
        end = self._parse(now, after=start)
        # An end within twelve hours needs no warning: after a start at 23:30, nobody means the afternoon by 1:00.
        is_within_half_day = start < end < start + _HALF_DAY
        if not is_within_half_day:
            self._warn_of_small_hour()
        clock = self.text.strip()
        if _HOUR_OF_EITHER_HALF.fullmatch(clock) and end > start + _HALF_DAY:
            hours = (end.timestamp() - start.timestamp()) / 3600
            warn(self.flag, f"{clock} is read as {hours:.3g} hours after the start; write {clock}am or {clock}pm")
        return end

    def _parse(self, now: datetime, after: datetime | None) -> datetime:
        text = self._with_ago()
        try:
            local = parse_time(text, now, after=after)
            at = parse_time(text, now, after=after, zone_of_dates=UTC) if self.dates_are_utc else local
        except (ValueError, OverflowError, OSError) as error:
            fail(f"{self.flag}: {self.text!r} is not a time ({error}); write it like {_TIME_EXAMPLES}")
        self._warn_of_zone(at, local, now)
        return at

    def _with_ago(self) -> str:
        """Return the text, with " ago" added if it is a bare duration and the flag allows that."""
        if self.may_be_age:
            with contextlib.suppress(ValueError):
                parse_duration(self.text)
                return f"{self.text} ago"
        return self.text

    def _warn_of_zone(self, at: datetime, local: datetime, now: datetime) -> None:
        """Warn if the zone may not be the one meant. ``local`` is what ``at`` would be without ``dates_are_utc``."""
        shown = datetime.fromtimestamp(at.timestamp(), now.tzinfo)
        result = f"so this is {shown:%F %R %Z}"
        offset = _NEGATIVE_OFFSET.search(self.text)
        if at.timestamp() != local.timestamp():
            remedy = f"add UTC to confirm that, or write '{self.text} {now.tzinfo}'"
            warn(self.flag, f"here a date without a zone is read as UTC, {result}; {remedy}")
        elif offset and at.utcoffset() != shown.utcoffset():
            warn(self.flag, f"{offset[1]} is read as an offset from UTC, not as the end of a range, {result}")
        # The two offsets differ only for a local time that the clocks repeat or skip (PEP 495).
        elif at.replace(fold=0).utcoffset() != at.replace(fold=1).utcoffset():
            warn(self.flag, f"the clocks change in that hour, {result}")

    def _warn_of_small_hour(self) -> None:
        """Warn that a time such as 2:30 is read as at night, since the afternoon may be meant."""
        if doubt := time_of_day_doubt(self.text):
            warn(self.flag, doubt)


@dataclass(frozen=True)
class Recipients(_Typed):
    """The value of a :func:`recipients_option` or :func:`recipients_argument`."""

    def addresses(self) -> list[str]:
        """Return the mail addresses without their owners' names, or exit with status 2."""
        addresses = split_recipients(self.text) or [self.text]
        for address in addresses:
            if "@" not in address:
                fail(f"{self.flag}: {address!r} is not a mail address such as ann@example.org")
        return addresses


def duration_option(flag: str, description: str, *, unit: str = "", panel: str | None = None) -> Any:
    """Declare an option of the type :class:`Duration`."""
    return typer.Option(
        flag,
        metavar="DURATION",
        help=description,
        parser=lambda text: Duration(flag, str(text), unit),
        rich_help_panel=panel,
    )


def time_option(flag: str, description: str, *, dates_are_utc: bool = False, may_be_age: bool = False) -> Any:
    """Declare an option of the type :class:`Time`."""
    return typer.Option(
        flag, metavar="TIME", help=description, parser=lambda text: Time(flag, str(text), dates_are_utc, may_be_age)
    )


def recipients_option(flag: str, description: str) -> Any:
    """Declare an option of the type :class:`Recipients`."""
    return typer.Option(flag, metavar="WHERE", help=description, parser=lambda text: Recipients(flag, str(text)))


def recipients_argument(name: str, description: str) -> Any:
    """Declare an argument of the type :class:`Recipients`."""
    return typer.Argument(metavar=name, help=description, parser=lambda text: Recipients(name, str(text)))


def names_option(flag: str, description: str) -> Any:
    """Declare an option of the type ``list[str]``. It may be repeated, and each value may hold several names."""
    return typer.Option(flag, metavar="NAMES", help=description, callback=lambda values: read_names(flag, values))


def names_argument(name: str, description: str) -> Any:
    """Declare arguments of the type ``list[str]``. Each may hold several names."""
    return typer.Argument(metavar=name, help=description, callback=lambda values: read_names(name, values))


def read_names(flag: str, values: list[str] | None) -> list[str]:
    """Return the names in all the values of a flag."""
    return [name for value in values or () for name in _split_value(flag, value)]


def _split_value(flag: str, value: str) -> list[str]:
    # An empty value stays, because no name at all often means everything.
    names = split_names(value) or [value]
    # The name of a part or a file may hold a comma, as api/Acme, Inc. does. So the value is split only
    # if whatever follows a name with a slash begins like another such name, as in api/acme,api/globex.
    if any("/" in name and not _START_OF_PART.match(following) for name, following in pairwise(names)):
        names = [value]
    for name in names:
        # The name still holds a separator, or a blank before what looks like another part, as in "api/a api/b".
        if re.search(r"[,;\n]|\s[\w.-]+/", name):
            warn(flag, f"{name!r} is read as one name; if these are several, give each separately")
    return names
