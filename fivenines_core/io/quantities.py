"""Parse durations and ratios as people write them: ``500ms``, ``5 min``, ``1h 30m``, ``1w``, ``99.9 %`` (pure)."""

import re
from decimal import Decimal

_NAMES = {
    "0.001": "ms msec msecs millisecond milliseconds",
    "1": "s sec secs second seconds",
    "60": "m min mins minute minutes",
    "3600": "h hr hrs hour hours",
    "86400": "d day days",
    "604800": "w wk week weeks",
}
_UNITS = {name: Decimal(seconds) for seconds, names in _NAMES.items() for name in names.split()}
_PART = re.compile(r"(\d{0,15}\.\d+|\d{1,15}(?:,\d\d?)?)\s*([A-Za-z]+)\s*")
"""A number and its unit. A comma before three digits is rejected, because ``1,500 ms`` is ambiguous."""
_DURATION = re.compile(rf"(?:{_PART.pattern})+")
_JOINING_WORDS = re.compile(r"(?<=[A-Za-z])(,? and |, )")
_FREQUENCIES = {"hourly": "1h", "hour": "1h", "daily": "1d", "day": "1d", "weekly": "1w", "week": "1w", "minute": "1m"}
_RATIO = re.compile(r"(\d+(?:[.,]\d*)?|\.\d+)\s*(%?)")
_MAX_SECONDS = 366 * 86_400


def parse_duration(text: str | float) -> float:
    """Parse a duration into seconds; an int or float already means seconds. Raises ValueError with an example."""
    if isinstance(text, int | float) and not isinstance(text, bool):
        return float(text)
    spelled = _FREQUENCIES.get(str(text).strip().lower()) or _JOINING_WORDS.sub(" ", str(text).strip())
    parts = _PART.findall(spelled) if _DURATION.fullmatch(spelled) else []
    if not parts or any(unit == "M" or unit.lower() not in _UNITS for _, unit in parts):
        raise ValueError(f"'{text}' is not a duration; {_remedy(spelled)}")
    return float(sum(Decimal(number.replace(",", ".")) * _UNITS[unit.lower()] for number, unit in parts))


def _remedy(text: str) -> str:
    if re.match(r"PT?\d", text):
        return "the form of ISO 8601 is not read, so write it like 15m or 1h30m"
    if re.search(r"\d\s*M\b", text):
        return "M may mean minutes or months, so write it like 10m or 30d"
    if re.search(r"(?i)month|year|\d\s*(mo|y)\b", text):
        return "months and years differ in length, so write it like 30d"
    if re.fullmatch(r"\d+(:\d\d)+", text):
        return "each number needs its unit, so write it like 1h30m or 1m30s"
    return "write it like 500ms, 5s, 10m or 1h30m"


def thousands_doubt(text: str) -> str | None:
    """Return a warning for a duration such as ``1.500 ms``. In many countries, that point separates the thousands."""
    match = re.fullmatch(r"(?i)([1-9]\d{0,2})\.(\d{3})\s*(ms|msecs?|milliseconds?)", text.strip())
    if match is None:
        return None
    before, after = match[1], match[2]
    return f"the point in {match[0]} is read as a decimal point; for {before}{after} ms, leave it out"


def parse_seconds(value: str | float) -> float:
    """Parse a duration; a bare number means seconds, even if it is quoted. Raise ValueError if invalid."""
    is_number = isinstance(value, str) and re.fullmatch(r"\s*[0-9]+(\.[0-9]+)?\s*", value)
    seconds = float(value) if is_number else parse_duration(value)
    if not 0 <= seconds <= _MAX_SECONDS:
        raise ValueError(f"'{value}' is negative or longer than a year; write a duration such as 30s or 5m")
    return seconds


def parse_ratio(value: object) -> float:
    """Parse a ratio written as ``30 %`` or ``0.3``. Raises ValueError with an example."""
    match = _RATIO.fullmatch(str(value).strip())
    if not match:
        raise ValueError(f"'{value}' is not a share; write it like 99.9 % or 0.999")
    return float(Decimal(match[1].replace(",", ".")) / (100 if match[2] else 1))
