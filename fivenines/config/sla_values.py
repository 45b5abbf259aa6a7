"""Read the single values of a contract's definition of downtime, as people type them (pure).

Each function raises ``ValueError`` with the cause and a remedy.
"""

import datetime as dt
import re
from contextlib import suppress
from typing import NamedTuple

from fivenines.config.dates import check_year, order_of, parse_date
from fivenines_core.io.quantities import parse_duration, parse_ratio
from fivenines_core.model.contracts import Interval, Threshold

MIN_OUTAGE_HOURS_MAX = 4
"""Only a few hours before and after a period are read, so the length of a longer outage at its edge is unknown."""
_INTERVALS: dict[float, Interval] = {60: "1m", 300: "5m", 3_600: "1h"}
_OVER = re.compile(r"(?i)^(over|above|exceeds|exceeding|(more|greater|higher|longer) than|>(?!=))")
_AT_LEAST = re.compile(r"(?i)^(at least|>=|≥)|or (more|higher|longer)$")
_WHOLE_NUMBER = re.compile(r"\d{1,12}|[1-9]\d{0,2}([,'_\s]\d{3}){1,3}")
_BETWEEN_DATES = re.compile(r"[;\n]|,(?!\s*\d{4}\s*([,;\n]|$))")
"""A comma before a year alone, as in "Dec 25, 2027", is part of a date."""


class MinOutage(NamedTuple):
    """An outage counts if it lasts so many ``seconds``, or with ``must_exceed`` only if it lasts longer."""

    seconds: float
    must_exceed: bool


def _split_comparison(text: str) -> tuple[str, bool]:
    """Return the amount in a text such as ``over 5 %``, and whether it must be exceeded."""
    text = " ".join(text.split())
    if _OVER.match(text):
        return _OVER.sub("", text).strip(), True
    return _AT_LEAST.sub("", text).strip(), False


def parse_threshold(text: str) -> Threshold:
    """Read ``5 %``, ``at least 5 %`` or ``over 5 %``."""
    amount, must_exceed = _split_comparison(re.sub(r"(?i)per ?cent", "%", text))
    number = amount.removesuffix("%")
    try:
        share = parse_ratio(f"{number}%")
    except ValueError:
        raise ValueError(f"'{text}' is not a share of failed requests; write it like 5 %, over 5 % or 100 %") from None
    if "%" not in amount and 0 < parse_ratio(number) <= 1:
        raise ValueError(f"{number} is ambiguous; write {number} % or {100 * parse_ratio(number):g} %")
    if share > 1 or (share == 1 and must_exceed):
        raise ValueError("more than all requests cannot fail; write 100 % or less")
    if share == 0 and not must_exceed:
        raise ValueError("at 0 %, every interval would be down; for any failed request, write over 0 %")
    return Threshold(share, must_exceed)


def parse_min_outage(text: str) -> MinOutage:
    """Read ``5m``, ``at least 5m`` or ``over 5m``."""
    amount, must_exceed = _split_comparison(text)
    seconds = parse_length(amount)
    if seconds > MIN_OUTAGE_HOURS_MAX * 3_600:
        raise ValueError(f"{amount} is too long to be judged at a period's end; write at most {MIN_OUTAGE_HOURS_MAX}h")
    return MinOutage(seconds, must_exceed)


def parse_length(text: str) -> float:
    """Return the seconds of a duration. Contracts count in minutes or hours, so only 0 may lack its unit."""
    if text == "0":
        return 0.0
    if re.fullmatch(r"\d+([.,]\d+)?", text):
        raise ValueError(f"{text} is ambiguous without a unit; write {text}s, {text}m or {text}h")
    if re.search(r"(?i)/|\b(per|a|each|every) (week|month|quarter|year)", text):
        raise ValueError("write the duration alone, such as 4h; the SLA's period is set by every")
    return parse_duration(text)


def parse_interval(value: object) -> Interval:
    """Read ``1 min``, ``300s``, ``hourly`` or ``period``."""
    text = re.sub(r"(?i)^(every|each|per) ", "", str(value).strip())
    if text.lower() == "period":
        return "period"
    with suppress(ValueError, KeyError):
        return _INTERVALS[parse_duration(text)]
    remedy = "write 1m, 5m or 1h, or period for the failed share of all the period's requests"
    raise ValueError(f"'{value}' is not an interval that can be counted; {remedy}")


def parse_request_count(value: object) -> int:
    """Read ``2000`` or ``2,000``. A point is refused, because YAML turns ``2.000`` into two."""
    text = str(value).removesuffix("requests").strip()
    if not _WHOLE_NUMBER.fullmatch(text):
        raise ValueError("write a whole number of requests without a point, such as 100 or 2000")
    return int(re.sub(r"\D", "", text))


def parse_holidays(value: object) -> tuple[dt.date, ...]:
    """Return the days of a list or of one text, in order."""
    entries = value if isinstance(value, list | tuple) else [value]
    try:
        texts = [text for entry in entries for text in _split_dates(entry)]
        order = order_of(texts)
        days = {parse_date(text, order) for text in texts}
    except ValueError as error:
        raise ValueError(f"{error}, and list every single holiday with its year") from None
    return tuple(sorted(map(check_year, days)))


def _split_dates(entry: object) -> list[str]:
    if not entry or isinstance(entry, dict | list):
        raise ValueError("write only dates, such as [2027-01-01, 2027-12-25]")
    lines = _BETWEEN_DATES.sub("\n", str(entry)).splitlines()
    return [line.strip() for line in lines if line.strip()]
