"""Warn of a valid value that is probably misread, in the same way for every setting of its kind (pure).

For example, ``within: 500`` is read as seconds, but was probably meant as milliseconds. A ``leaf`` is one value in the
file, which is ``plain`` if it has no quotes. ``setting`` is its schema, whose ``marks`` name its kind.
"""

import re
from collections.abc import Callable, Iterator
from contextlib import suppress

from cfa.config.hours import hours_doubt
from cfa.config.report_schedule import schedule_doubt
from fivenines.config.report_targets import is_unmistakable, split_targets, target_settings
from fivenines_core.io.quantities import thousands_doubt
from fivenines_core.io.schema_shape import SchemaShape
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.clock_times import time_of_day_doubt
from fivenines_core.model.input_kinds import Calendar, Duration, FilePlace, ListOf
from fivenines_core.model.name_lists import split_names, split_words
from fivenines_core.model.settings import Mark
from fivenines_core.model.time_zones import time_zone_doubt

MAX_BARE_TIMEOUT_SECONDS = 120
MAX_LIKELY_MINUTES = 240
MINUTES_OF_A_DAY = 1440
MAX_DAYS_OF_A_MONTH = 31
MIN_INTERVAL_MS = 100
_BARE_NUMBER = re.compile(r"[0-9]{1,9}(\.[0-9]+)?")
_LIKE_A_SEPARATOR = re.compile(r"[ |\N{IDEOGRAPHIC COMMA}\N{FULLWIDTH COMMA}\N{FULLWIDTH SEMICOLON}]")
_PIECE_OF_A_LIST = re.compile(
    r"""
      [\[(]?(['"]).*\1[\])]?  # a name in quotes
    | [\[(][^\])]*            # the first name, with a bracket that it does not close
    | [^\[(]*[\])]            # the last name, with a bracket that it did not open
    | \[[^:]*\]               # the only name, unless it is an IPv6 address
    """,
    re.VERBOSE,
)


def kind_doubts(leaf: Node, setting: SchemaShape) -> Iterator[str]:
    """Yield the warnings about a single value."""
    if leaf.is_null:
        return
    if ListOf.NAMES in setting.marks:
        if doubt := _list_syntax_doubt(leaf.text(), setting):
            yield doubt
        elif leaf.plain:
            yield from _name_doubts(leaf.text(), setting)
    if setting.marks & set(Duration) and (doubt := thousands_doubt(leaf.text())):
        yield doubt
    for mark in setting.marks & _DOUBTS.keys():
        with suppress(ValueError):  # one entry of a list of hours need not be valid alone
            if doubt := _DOUBTS[mark](leaf.text()):
                yield doubt


def _list_syntax_doubt(text: str, setting: SchemaShape) -> str | None:
    """Return a warning if a text holds a list in the syntax of JSON or the like, as a variable often does."""
    is_entry_of_a_list = "array" not in setting.types
    if is_entry_of_a_list:
        return None
    names = split_names(text)
    if not any(map(_PIECE_OF_A_LIST.fullmatch, names)):
        return None
    return (
        f"within a text, brackets and quotes are part of the names, so this is read as {' and '.join(names)}; "
        "write only the names, with commas between them"
    )


def _name_doubts(text: str, setting: SchemaShape) -> Iterator[str]:
    # A text in place of a list is split into names, but an entry of a list is not. The exception is ``from``, whose
    # entries have always been split too.
    is_split = "array" in setting.types or setting.setting == "from"
    if is_split:
        doubtful = [name for name in split_names(text) if _LIKE_A_SEPARATOR.search(name) and "/" not in name]
    else:
        doubtful = [text] if len(split_names(text)) > 1 else []
    for name in doubtful:
        if re.search(r"<\S+@\S+>", name):
            yield f"{name!r} is read as one name; write the address alone"
        else:
            yield f"{name!r} is read as one name; write several as [first, second], or put this one in quotes"


def _timeout_doubt(text: str) -> str | None:
    if _BARE_NUMBER.fullmatch(text) and float(text) > MAX_BARE_TIMEOUT_SECONDS:
        return f"{text} is read as seconds; write {text}ms or {text}s"
    return None


def _seconds_doubt(text: str) -> str | None:
    if (match := re.fullmatch(r"([0-9]{1,9}) ?ms", text)) and 0 < int(match[1]) < MIN_INTERVAL_MS:
        return f"{text} means milliseconds; for minutes write {match[1]}m"
    if re.fullmatch(r"[1-5]", text):  # other monitors count their intervals in minutes
        return f"{text} is read as seconds; write {text}s or {text}m"
    # 500 or 30000 is a round number of milliseconds. Whole hours, such as 18000, are probably meant as seconds.
    is_like_milliseconds = _BARE_NUMBER.fullmatch(text) and float(text) % 500 == 0 and float(text) % 3600 != 0
    return f"{text} is read as seconds; write {text}ms or {text}s" if is_like_milliseconds else None


def _minutes_doubt(text: str) -> str | None:
    """Warn of a bare number, which means seconds, in a setting that people think of in minutes or hours."""
    if _BARE_NUMBER.fullmatch(text) and (0 < float(text) <= MAX_LIKELY_MINUTES or float(text) == MINUTES_OF_A_DAY):
        return f"{text} is read as seconds; write {text}s, {text}m or {text}h"
    return _seconds_doubt(text)


def _retention_doubt(text: str) -> str | None:
    if match := re.fullmatch(r"([0-9]{1,9}) ?m", text):
        days = int(match[1]) * MAX_DAYS_OF_A_MONTH
        return f"{text} is read as minutes, and older records are deleted; write {match[1]}min, or for months {days}d"
    return None


def _one_place_doubt(text: str) -> str | None:
    """Warn if the name of one folder looks like several places, or like a remote one such as ``host:/backups``."""
    if len(split_names(text)) > 1 or any(map(is_unmistakable, split_words(text)[1:])):
        return f"{text!r} is read as the name of one folder"
    if re.match(r"[^/]*[@:](?!//)", text):
        return f"{text!r} is read as a folder on this machine; if that is meant, begin it with ./"
    return None


def _report_targets_doubt(text: str) -> str | None:
    for target in split_targets(text):
        if "addresses" in target_settings(target):
            continue
        if doubt := _one_place_doubt(target):
            return doubt
        if "/" not in target and not is_unmistakable(target):
            return f"{target!r} is read as a folder, not as a team or a person; write ./{target} or a mail address"
    return None


_DOUBTS: dict[Mark, Callable[[str], str | None]] = {
    Duration.TIMEOUT: _timeout_doubt,
    Duration.SECONDS: _seconds_doubt,
    Duration.MINUTES: _minutes_doubt,
    Duration.RETENTION: _retention_doubt,
    Calendar.TIME_OF_DAY: time_of_day_doubt,
    Calendar.HOURS: hours_doubt,
    Calendar.SCHEDULE: schedule_doubt,
    Calendar.TIME_ZONE: time_zone_doubt,
    FilePlace.BACKUPS: _one_place_doubt,
    FilePlace.REPORTS: _report_targets_doubt,
}
