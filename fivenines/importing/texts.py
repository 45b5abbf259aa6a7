"""Names, durations, statuses and variables, as ``fivenines.yaml`` spells them (pure)."""

import hashlib
import json
import re
import unicodedata
from collections.abc import Collection, Iterator
from itertools import groupby
from typing import Any

from fivenines_core.io.quantities import parse_duration

MAX_SERVICE_CHARS = 44
"""The longest service name. It leaves room for the suffixes that name the service's checks and destinations."""
ALL_STATUSES = range(100, 600)
VARIABLE = re.compile(r"(?<!\$)\$\{([A-Za-z_]\w*)(?::-([^}]*))?\}")
"""Matches ``${NAME}`` and ``${NAME:-default}``, but not the escaped ``$${NAME}``."""
_GO_DURATION = re.compile(r"(?:(?:\d+\.?\d*|\.\d+)(?:ms|s|m|h))+")


def service_name(text: str) -> str:
    """Return a valid service name. If it is cut short or loses non-ASCII letters, a digest tells it from others."""
    letters = "".join(
        char for char in unicodedata.normalize("NFKD", text.casefold()) if not unicodedata.combining(char)
    )
    name = re.sub(r"[^a-z0-9.]+", "-", letters.replace(". ", " ")).strip("-.")
    if name and len(name) <= MAX_SERVICE_CHARS and not any(char.isalnum() and not char.isascii() for char in letters):
        return name
    suffix = "-" + hashlib.sha256(text.encode(errors="replace")).hexdigest()[:4]
    stem = name[: MAX_SERVICE_CHARS - len(suffix)].rstrip("-.") or "check"
    return stem + suffix


def duration_text(seconds: float) -> str:
    """Return a duration in the largest unit that divides it, such as ``5m`` or ``300ms``."""
    milliseconds = round(seconds * 1000)
    for unit, size in (("h", 3_600_000), ("m", 60_000)):
        if milliseconds and milliseconds % size == 0:
            return f"{milliseconds // size}{unit}"
    return f"{milliseconds}ms" if 0 < milliseconds < 1000 else f"{milliseconds / 1000:.12g}s"


def go_seconds(text: str) -> float | None:
    """Return the seconds of a duration in Go's syntax, which has no days, or None for any other text."""
    if not _GO_DURATION.fullmatch(text):
        return None
    return parse_duration(re.sub(r"(?<![\d])\.", "0.", text))  # Go allows .5s for 0.5s


def plain_number(number: float) -> float:
    """Return a number that YAML writes without needless digits."""
    return int(number) if number == int(number) else round(number, 3)


def certificate_days(seconds: float) -> float:
    """Return ``min_days`` for a limit. It is never 0, which would ignore even an expired certificate."""
    return plain_number(max(seconds / 86_400, 0.001))


def status_setting(codes: Collection[int]) -> Any:
    """Return the shortest value of ``status`` that accepts exactly ``codes``."""
    if set(codes) >= set(ALL_STATUSES):
        return "any"
    parts: list[int | str] = []
    # Consecutive codes have the same difference from their index, so each group is an unbroken range.
    for _, run in groupby(enumerate(sorted(set(codes))), lambda pair: pair[1] - pair[0]):
        in_range = [code for _, code in run]
        first, last = in_range[0], in_range[-1]
        if len(in_range) <= 2:
            parts += in_range
        elif first % 100 == 0 and last == first + 99:
            parts.append(f"{first // 100}xx")
        else:
            parts.append(f"{first}-{last}")
    return parts[0] if len(parts) == 1 else parts


def json_spellings(value: str) -> list[str]:
    """Return the values that equal ``value`` for a tool that compares JSON as text: ``1`` gives ``1`` and ``"1"``.

    They are spelled for a condition under ``require``, where a plain word needs no quote marks.
    """
    if re.fullmatch(r"true|false|\[\]|\{\}|-?(0|[1-9][0-9]*)(\.[0-9]*[1-9])?", value):
        return [value, f'"{value}"']
    if re.fullmatch(r"[A-Za-z][A-Za-z_]*", value) and value.lower() not in ("null", "none", "true", "false"):
        return [value]
    return [json.dumps(value, ensure_ascii=False)]


def one_or_list(values: list[Any]) -> Any:
    """Return the only value, or else the list."""
    return values[0] if len(values) == 1 else values


def literal(text: str) -> str:
    """Escape ``text`` so that nothing in it is a variable."""
    return text.replace("${", "$${")


def has_variable(text: str) -> bool:
    """Return True if ``text`` refers to a variable."""
    return VARIABLE.search(text) is not None


def scalars(value: Any, key: str = "") -> Iterator[tuple[str, Any]]:
    """Yield ``(key, scalar)`` for each scalar in nested mappings and lists, with the nearest key above it."""
    if isinstance(value, dict):
        for name, child in value.items():
            yield from scalars(child, name)
    elif isinstance(value, list):
        for child in value:
            yield from scalars(child, key)
    else:
        yield key, value
