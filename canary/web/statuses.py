"""Parse the HTTP statuses that a check accepts: ``200``, ``2xx``, ``200-299``, ``< 400`` or ``any`` (pure)."""

import re
from functools import lru_cache
from typing import Annotated, Any

from pydantic import BeforeValidator

ALL = frozenset(range(100, 1000))
"""Statuses above 599 are not standard, but some sites send them."""

_FORM = re.compile(r"(?:([1-9])xx|([1-9]\d\d) ?- ?([1-9]\d\d)|(<=|>=|<|>|!=|==|) ?([1-9]\d\d))", re.ASCII)
"""The three forms of an entry: ``2xx``, ``200-299``, and one code with or without an operator, as in ``< 400``."""
_REMEDY = 'write a status such as 200, 2xx, 200-299, "< 400" or any, or a list of these'


def _codes(status: int | str) -> frozenset[int]:
    """Return the codes that one entry stands for: none if it is in no known form."""
    if status == "any":
        return ALL
    if not (form := _FORM.fullmatch(str(status))):
        return frozenset()
    hundreds, first, last, operator, number = form.groups()
    if hundreds:
        return frozenset(range(int(hundreds) * 100, int(hundreds) * 100 + 100))
    if first:
        return frozenset(range(int(first), int(last) + 1))
    code = int(number)
    ranges = {"<": range(100, code), "<=": range(100, code + 1), ">": range(code + 1, 1000), ">=": range(code, 1000)}
    return ALL - {code} if operator == "!=" else frozenset(ranges.get(operator, (code,)))


@lru_cache(maxsize=256)
def accepted_codes(statuses: tuple[int | str, ...]) -> frozenset[int]:
    """Return the codes that any of the entries accepts."""
    return frozenset[int]().union(*map(_codes, statuses))


def is_status_range(text: str) -> bool:
    """Return True if a text in ``expect``, such as ``2xx``, means several statuses rather than a text of the body."""
    text = text.strip().lower()
    if len(_codes(text)) < 2 or text == "any":
        return False
    numbers = [int(number) for number in re.findall(r"\d+", text)]
    # A range across several hundreds must start at a round number from 200 up, or end in 99. Others, such as 100-200
    # and 250-500, are more likely prices or sizes.
    if len(numbers) == 2:
        first, last = numbers
        spans_several_hundreds = first // 100 != last // 100
        has_round_start = first >= 200 and first % 100 == 0
        if spans_several_hundreds and not has_round_start:
            return last % 100 == 99 and last < 600
    return max(numbers) <= 600


def _normalize(written: Any) -> tuple[int | str, ...]:
    """Return the entries of one status, a list, or a text with commas: ``"200, 3XX"`` becomes ``(200, "3xx")``."""
    entries = written.split(",") if isinstance(written, str) else written
    statuses: list[int | str] = []
    for entry in entries if isinstance(entries, list | tuple) else [entries]:
        is_whole_float = isinstance(entry, float) and entry.is_integer()  # 200.0 means 200
        as_written = str(int(entry) if is_whole_float else entry)
        text = " ".join(as_written.lower().split())
        if not _codes(text):
            raise ValueError(f"{_REMEDY}, not {text or 'nothing'}")
        statuses.append(int(text) if text.isdigit() else text)
    if not statuses:
        raise ValueError(_REMEDY)
    if all(code < 200 and code != 101 for code in accepted_codes(tuple(statuses))):
        raise ValueError(
            "this status only precedes a response, so it can never match; write the final one, such as 200"
        )
    if "any" not in statuses and len(statuses) > 1 and accepted_codes(tuple(statuses)) >= set(range(200, 600)):
        raise ValueError("one entry of the list is enough to pass, so every status would; write a range: 200-299")
    return tuple(statuses)


Statuses = Annotated[
    tuple[int | str, ...], BeforeValidator(_normalize, json_schema_input_type=int | str | list[int | str])
]
