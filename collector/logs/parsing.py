"""Recognise the format of a log from its lines, and parse them (pure).

The format may change in the middle of a file, as when someone adds the host to it.
"""

from collections.abc import Iterator, Mapping, Sequence

from collector.logs.json_formats import JSON_FORMATS, custom_json_format, unwrapped
from collector.logs.log_format import Columns, Conventions, LogFormat
from collector.logs.text_formats import TEXT_FORMATS, custom_format

KNOWN_FORMATS: tuple[LogFormat, ...] = (*TEXT_FORMATS, *JSON_FORMATS)
UNREADABLE_SHARE_MAX = 0.2
STRAY_LINES = 3
"""So many unreadable lines, such as a heading or a torn last line, are accepted in a log of any size."""


def formats_for(setting: str | Mapping[str, str] | None) -> Sequence[LogFormat]:
    """Return the formats to try with a ``format`` setting."""
    if setting is None:
        return KNOWN_FORMATS
    return [custom_format(setting) if isinstance(setting, str) else custom_json_format(setting)]


def are_too_many_unreadable(unreadable: float, lines: float) -> bool:
    """Return whether a log cannot be trusted, because its unreadable lines may be its failed requests."""
    return unreadable > max(STRAY_LINES, UNREADABLE_SHARE_MAX * lines)


class LogParser:
    """Parses blocks of lines into columns of the wanted ``fields``."""

    def __init__(self, fields: tuple[str, ...], formats: Sequence[LogFormat] = KNOWN_FORMATS) -> None:
        self._fields = fields
        self._formats = list(formats)
        self.unreadable_lines = 0
        self.seen: dict[Conventions, list[str]] = {}
        """The formats so far, each with the fields of its first line."""

    def parse(self, block: str) -> Iterator[tuple[Conventions, Columns]]:
        """Yield the lines of each format in a block."""
        block = unwrapped(block)
        lines_by_format = {}
        for log_format in self._formats:
            columns, rest = log_format.parse(block, self._fields)
            if count := len(columns[self._fields[0]]):
                lines_by_format[log_format] = count
                self._note(log_format, block)
                yield log_format.conventions, columns
            block = "".join(f"{line}\n" for line in rest if line.strip())
            if not block:
                break
        self.unreadable_lines += block.count("\n")
        # The next block is most likely in the same format.
        self._formats.sort(key=lambda each: -lines_by_format.get(each, 0))

    def _note(self, log_format: LogFormat, block: str) -> None:
        if log_format.conventions not in self.seen:
            self.seen[log_format.conventions] = next(filter(None, map(log_format.fields_of, block.split("\n"))), [])
