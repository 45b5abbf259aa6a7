"""The options that choose the period of ``fivenines report`` (shell)."""

import datetime as dt
import re
import time
from typing import Annotated
from zoneinfo import ZoneInfo

import typer

from cfa.reports.model.period import EXAMPLES, Period, Unit
from fivenines.commands.shared.flag_kinds import warn
from fivenines.config.dates import parse_date

WeekOption = Annotated[
    str | None,
    typer.Option(
        "--week",
        help="A week such as 2026-W47, a month such as 2026-11, or a day such as 2026-11-16. Default: the last complete week, or the last complete period of the chosen report.",
    ),
]
MonthOption = Annotated[str | None, typer.Option("--month", help="A calendar month such as 2026-11.")]
QuarterOption = Annotated[str | None, typer.Option("--quarter", help="A calendar quarter such as 2026-Q4.")]
YearOption = Annotated[str | None, typer.Option("--year", help="A calendar year such as 2026.")]
FromOption = Annotated[
    str | None, typer.Option("--from", metavar="DAY", help="The first day of any other period, such as 2026-11-15.")
]
ToOption = Annotated[
    str | None, typer.Option("--to", metavar="DAY", help="With --from, the last day that counts. Default: today.")
]
_DAYS_AGO = {"today": 0, "yesterday": 1}


def parse_period(
    options: dict[Unit, str | None], first_day: str | None, last_day: str | None, zone: str
) -> Period | None:
    """Return the period that one of the options names, if any does. ``--week`` takes every kind of period."""
    given = {unit: text for unit, text in options.items() if text is not None}
    if first_day is not None or last_day is not None:
        if given:
            raise ValueError(f"give either --{min(given)}, or --from and --to")
        return _parse_range(first_day, last_day, zone)
    if not given:
        return None
    if len(given) > 1:
        raise ValueError("give either " + " or ".join(f"--{unit}" for unit in given))
    unit, text = given.popitem()
    if unit == "week":
        return _parse_week(text, zone)
    period = Period.parse(text, zone)
    if unit != period.unit:
        raise ValueError(f"{text!r} is not a {unit}: write it like {EXAMPLES[unit]}, or use --week")
    return period


def _parse_week(text: str, zone: str) -> Period:
    """Parse ``--week``. ``2026-47`` is a week, but ``2026-11`` stays a month, as the manual says."""
    match = re.fullmatch(r"(?P<year>\d{4})[-/\s]+(?P<number>\d\d?)", text.strip())
    if match is None:
        return Period.parse(text, zone)
    week = f"{match['year']}-W{match['number']}"
    if int(match["number"]) > 12:
        try:
            return Period.parse(week, zone)
        except ValueError:
            raise ValueError(f"{text!r} does not exist: that year has no week {match['number']}") from None
    month = Period.parse(text, zone)
    warn("--week", f"{text} is read as a month; write --month {month.name}, or --week {week} for the week")
    return month


def _parse_range(first_day: str | None, last_day: str | None, zone: str) -> Period:
    if first_day is None:
        raise ValueError("--to is the report's last day; add the first, such as --from 2026-11-15")
    today = dt.datetime.fromtimestamp(time.time(), ZoneInfo(zone)).date()
    first = _parse_day("--from", first_day, today)
    if first > today:
        raise ValueError(f"--from: {first} has not begun; today is {today}")
    last = today if last_day is None else _parse_day("--to", last_day, today)
    return Period.of_days(str(first), str(last), zone)


def _parse_day(option: str, text: str, today: dt.date) -> dt.date:
    word = text.strip().lower()
    if word in _DAYS_AGO:
        return today - dt.timedelta(days=_DAYS_AGO[word])
    # As dates, "2026-12-01 00:00" would include that whole day, and "2026-W47" would end with its Monday.
    if re.search(r":|w\d", word):
        raise ValueError(f"{option}: a report covers whole days; write a day such as 2026-11-15 instead of '{text}'")
    try:
        return parse_date(text)
    except ValueError as error:
        raise ValueError(f"{option}: {error}") from None
