"""Read logs whose header names their columns: the W3C format of IIS and CloudFront, and CSV (pure)."""

from collections.abc import Sequence
from functools import partial

from collector.logs.lines.corrections import completed_w3c
from collector.logs.lines.csv_headers import cells_of, delimiter_of, names_in
from collector.logs.lines.durations import without_separators
from collector.logs.lines.entries import Entry, KeyedFormat, Keys
from collector.logs.lines.keyed_formats import AZURE_KEYS, USUAL_KEYS, VERCEL_KEYS, W3C_KEYS
from collector.logs.lines.log_format import DURATION, Conventions, Found, Parsed
from collector.logs.lines.wrappers import without_wrapper

W3C_HEADER = "#Fields:"
_CSV_KEYS = Keys(
    Conventions("CSV"),
    USUAL_KEYS | {"time": f"{USUAL_KEYS['time']} time_utc date/time", "path": f"{USUAL_KEYS['path']} url/path"},
)


class _CsvFormat(KeyedFormat):
    """Rows of CSV, which may have passed through a spreadsheet."""

    def parse(self, lines: Sequence[str], fields: tuple[str, ...]) -> Parsed:
        """Return these fields of the rows that are requests."""
        found, rest = super().parse(lines, fields)
        return Parsed(list(map(_with_plain_durations, found)), rest)


def _with_plain_durations(found: Found) -> Found:
    if DURATION not in found.values:
        return found
    return found._replace(values={**found.values, DURATION: without_separators(found.values[DURATION])})


def table_format(header: str, given: Keys | None) -> KeyedFormat | None:
    """Return the format of the rows under a line, or None if that line is no header."""
    if header.startswith(W3C_HEADER):
        return KeyedFormat(partial(_w3c_entry, header.removeprefix(W3C_HEADER).split()), [given or W3C_KEYS])
    names = names_in(header)
    if not names:
        return None
    # One table of Azure may have the rows of several of its programs.
    for programs in [[given]] if given else [[VERCEL_KEYS], AZURE_KEYS, [_CSV_KEYS], [W3C_KEYS]]:
        if any(keys.are_among(names) for keys in programs):
            return _CsvFormat(partial(_csv_entry, names, delimiter_of(header)), programs)
    return None


def _w3c_entry(names: Sequence[str], line: str) -> Entry:
    cells = line.split("\t") if "\t" in line else line.split()
    if len(cells) > len(names):
        cells = cells_of(line.strip(), " ")
    # A line that is still in a wrapper is refused. The number of cells may not show it, if it only lengthens the first.
    if len(cells) != len(names) or without_wrapper(line).text != line:
        return {}
    return completed_w3c(dict(zip(names, cells, strict=True)))


def _csv_entry(names: Sequence[str], delimiter: str, line: str) -> Entry:
    cells = cells_of(line, delimiter)
    if len(cells) != len(names):
        return {}
    entry = dict(zip(names, cells, strict=True))
    for date, time in (("date", "time"), ("Date", "Time")):
        is_time_of_day = ":" in entry.get(time, "")[:3]  # as in 23:45:11, with the date in a column of its own
        if date in entry and is_time_of_day:
            entry[time] = f"{entry[date]} {entry[time]}"
    if "TimeUTC" in entry:  # Vercel's
        entry["TimeUTC"] += "Z"
    return entry
