"""Guess a log's format from its lines, as a value for ``--log-format`` (pure).

:func:`guess_keys` is for lines whose fields have names, and :func:`guess_templates` for plain text. The guesses are not
tested here; ``proposals.py`` tries them on the log. No guess includes a duration, because its unit would be unknown.
"""

import csv
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress

from collector.logs.lines.csv_headers import delimiter_of
from collector.logs.lines.entries import Entry
from collector.logs.lines.keyed_formats import object_behind_a_prefix, pairs
from collector.logs.lines.log_format import HOST, METHOD, METHODS, PATH, STATUS, TIME, USUAL_STATUS
from collector.logs.lines.times import ANY_TIME

EPOCH = r"(?<![\w./=-])1\d{9}(?:\.\d+|(?:\d{3}){0,3})(?![\w.])"
"""A Unix time in seconds, milliseconds, microseconds or nanoseconds."""
STATUS_SHARE = 0.98
"""A column is taken for the status if this share of its numbers are usual statuses."""
RIVAL_SHARE = 0.5
"""No column is taken for the status if a second one reaches this share."""
MAX_NESTING = 5
_MEASURE = r"size|bytes?|len(?:gth)?|sent|took|dur(?:ation)?|elapsed|latency|time|millis|ms"
_MEASURED = re.compile(rf"\b(?:{_MEASURE}|in)\W{{1,3}}\d+|\b\d+ (?:[mµu]?s|msecs?|bytes|k?B)\b(?![=:])", re.IGNORECASE)
"""A size or a duration, such as ``took=200`` or ``404 ms``, whose number could be mistaken for a status."""
_VALUES = {METHOD: METHODS, PATH: r"/\S*", HOST: r"(?:[a-z\d-]+\.)+[a-z]{2,}(?::\d+)?"}
_THE_TIME = "\0"
"""It stands in for a line's time, which may have blanks, while the line is cut into words."""
_VARIABLES = {
    "$request": rf"(?:{METHODS}) .+",
    "$request_method": _VALUES[METHOD],
    "$request_uri": _VALUES[PATH],
    "$host": _VALUES[HOST],
}
_WORD = re.compile(
    r'("[^"\0]*"(?!:)'  # a text in quotes, unless it is a key
    r"|\0"  # _THE_TIME
    r'|/[^\s|,;"\0]*'  # a path
    r"|[A-Za-z_]+(?=:[\d\0])"  # the key in status:200
    r'|(?!:(?!:))[^\s|,;=()\[\]{}"\0]+)'  # anything else between separators
)
_CLOCK = re.compile(
    r"(?<!\d)\d\d?([:.])\d\d\1\d\d(?:([.,])\d{1,6})?(?!\d)( [AP]M| [ap]m)?(?:( ?)(?:Z|[-+]\d\d:?\d\d)\b)?"
)
"""A time of day, such as ``9:05:01,250 PM +01:00``. :func:`_clock_format` names its groups."""
_DATES = {
    r"\b\d{4}([-/.])\d\d\1\d\d": ("%Y %m %d",),
    r"\b\d\d?([-/.])\d\d?\1\d{4}": ("%d %m %Y", "%m %d %Y"),
    r"\b\d\d?([-/ ])[A-Z][a-z]{2}\1\d{4}": ("%d %b %Y",),
    r"\b\d\d?(/)\d\d?/\d\d": ("%d %m %y", "%m %d %y"),
    r"\b20\d\d()[01]\d[0-3]\d(?!\d)": ("%Y %m %d",),
}
"""The ways to read each kind of date. The pattern's group is the separator, which replaces the blanks in each way.

The patterns match ``2026-11-16``, ``16.11.2026``, ``16/Nov/2026``, ``16/11/26`` and ``20261116``, in that order.
"""


def guess_keys(lines: Sequence[str], heading: str) -> Iterator[str]:
    """Yield formats such as ``{status: code, time: ts}``, which say under which key each field is logged.

    The lines are read as JSON, as key=value, and as CSV under this heading. Each way that finds a time and a status
    gives one guess.
    """
    for entries in (map(object_behind_a_prefix, lines), map(pairs, lines), _rows(lines, heading)):
        columns = defaultdict(list)
        for entry in entries:
            for key, value in _flat(entry):
                columns[key].append(value)
        status = _status_among({key: columns[key] for key in columns if not re.search(_MEASURE, key.lower())})
        keys = {STATUS: status} if status else {}
        # Each other field gets the first key whose first value looks like that field.
        for field, pattern in {TIME: f"{ANY_TIME}|{EPOCH}", **_VALUES}.items():
            for key, values in columns.items():
                if re.fullmatch(pattern, values[0]):
                    keys.setdefault(field, key)
        if TIME in keys and STATUS in keys:
            yield "{" + ", ".join(f"{field}: {key}" for field, key in keys.items()) + "}"


def _rows(lines: Sequence[str], heading: str) -> Iterator[Entry]:
    rows = lines[lines.index(heading) + 1 :] if heading in lines else lines  # a title may stand above it
    with suppress(csv.Error):
        yield from csv.DictReader([heading, *rows], delimiter=delimiter_of(heading), skipinitialspace=True)


def _flat(entry: Entry, outer: str = "") -> Iterator[tuple[str, str]]:
    for key, value in entry.items():
        if isinstance(value, dict) and outer.count(".") < MAX_NESTING:
            yield from _flat(value, f"{outer}{key}.")
        elif isinstance(value, str | int | float):
            yield f"{outer}{key}", str(value)


def _status_among[Name](columns: Mapping[Name, list[str]]) -> Name | None:
    """Return the column that holds the status, or None if that is not certain.

    Another column, such as a size that is always 200, can look like a status too. If two do, neither is chosen.
    """
    possible = [name for name, values in columns.items() if share_of_statuses(values) >= RIVAL_SHARE]
    if len(possible) != 1:
        return None
    values = columns[possible[0]]
    has_success = any(value.startswith(("2", "3")) for value in values)
    return possible[0] if has_success and share_of_statuses(values) >= STATUS_SHARE else None


def share_of_statuses(values: Sequence[str]) -> float:
    """Return the share of the numbers that are usual statuses. Zeros, and values that are no numbers, are ignored."""
    numbers = [value for value in values if value.isdecimal() and value.strip("0")]
    return sum(bool(re.fullmatch(USUAL_STATUS, number)) for number in numbers) / max(1, len(numbers))


def guess_time_forms(example: str) -> Iterator[str]:
    """Yield formats that give only the form of an unusual time, so that a known format keeps all its fields."""
    _, variables = _cut_out_time(example)
    for variable in variables:
        if variable.startswith("%"):
            yield variable
            # A date and a time of day in two columns of CSV are read with a blank between them.
            yield re.sub(r'"?[,;\t|] ?"?(?=%[HI])', " ", variable)


def guess_templates(example: str, lines: Sequence[str]) -> Iterator[str]:
    """Yield a template for the lines that are like the example, or two if the day and the month could be swapped.

    For ``2026-11-16T10:00:00Z INFO GET /cart 200``, it is ``$time_local $other $request_method $request_uri $status``.
    """
    rows = [_split(_cut_out_time(line)[0]) for line in lines]
    text, time_variables = _cut_out_time(example)
    pieces = _split(text)
    words = {index: pieces[index].strip('"') for index in range(1, len(pieces), 2)}
    # Any three-digit word of the example may be the status. The words at its index in all lines decide.
    candidate_columns = {
        index: [row[index].strip('"') for row in rows if len(row) > index]
        for index, word in words.items()
        if re.fullmatch(r"\d{3}", word)
    }
    status_index = _status_among(candidate_columns)
    if status_index is None or not time_variables:
        return
    variables = {status_index: "$status", pieces.index(_THE_TIME): _THE_TIME}
    for variable, pattern in _VARIABLES.items():
        if fitting := [index for index, word in words.items() if re.fullmatch(pattern, word)]:
            variables[fitting[0]] = variable
    # Even a word that never changes, such as INFO, becomes a variable. The line of a failure may have another.
    for index in words:
        variable = variables.get(index, "$other")
        pieces[index] = f'"{variable}"' if pieces[index].startswith('"') else variable
    # The template ends after the last word that was recognised. A variable at the end would take the rest of the line,
    # so the next separator and its $other are kept too. That is not needed after $status, which reads only a status.
    last_index = max(variables)
    trailing_pieces = 0 if last_index == status_index else 2
    template = "".join(pieces[: last_index + 1 + trailing_pieces]).replace("\t", r"\t")
    for variable in time_variables:
        yield template.replace(_THE_TIME, variable)


def _split(line: str) -> list[str]:
    """Return a line's separators, at the even indexes, and its words: ``a 200`` gives ``["", "a", " ", "200", ""]``."""
    return _WORD.split(_with_zero_measures(line))


def _with_zero_measures(line: str) -> str:
    """Turn ``took=200`` into ``took=0``, so that no size or duration is taken for the status."""
    return _MEASURED.sub(lambda measure: re.sub(r"\d+", "0", measure[0]), line)


def has_time(line: str) -> bool:
    """Return whether a line has a date with a year, and a time of day."""
    return bool(_cut_out_time(line)[1])


def _cut_out_time(line: str) -> tuple[str, list[str]]:
    """Return a line with ``_THE_TIME`` in place of its time, and the variables that may read that time, if it has one.

    An unusual time gets its own format. For ``03/11/2026 10:00:00``, the variables are ``%{%d/%m/%Y %H:%M:%S}t`` and
    ``%{%m/%d/%Y %H:%M:%S}t``.
    """
    if time := re.search(ANY_TIME, line):
        return line.replace(time[0], _THE_TIME, 1), ["$time_local"]
    for pattern, orders in _DATES.items():
        date = re.search(pattern, line)
        if date is None:
            continue
        date_text, separator = date[0], date[1]
        # The date is blanked out, so that none of its digits are taken for the time of day and no position moves.
        clock = _CLOCK.search(line.replace(date_text, " " * len(date_text), 1))
        if clock is None:
            continue
        time_text = line[min(date.start(), clock.start()) : max(date.end(), clock.end())]
        variables = []
        for order in orders:
            with_date_format = time_text.replace(date_text, order.replace(" ", separator))
            time_format = _CLOCK.sub(_clock_format, with_date_format)
            variables.append("%{" + time_format + "}t")
        return line.replace(time_text, _THE_TIME, 1), variables
    if time := re.search(EPOCH, line):
        return line.replace(time[0], _THE_TIME, 1), ["$msec"]
    return line, []


def _clock_format(clock: re.Match[str]) -> str:
    separator, before_fraction, half_of_day, before_offset = clock.groups()
    text = separator.join(["%I" if half_of_day else "%H", "%M", "%S"])
    if before_fraction:
        text += f"{before_fraction}%f"
    if half_of_day:
        text += " %p"
    return text if before_offset is None else f"{text}{before_offset}%z"
