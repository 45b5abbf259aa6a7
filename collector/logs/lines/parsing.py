"""Sort the lines of a block into requests, notes and lines that are not understood (pure).

Formats may be mixed, as when someone adds the host in the middle of a file.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.columns import Column, ParsedLines, as_columns
from collector.logs.lines.formats import FormatSetting, formats_for
from collector.logs.lines.log_format import DURATION, PATH, STATUS, TIME, Found, LogFormat
from collector.logs.lines.notes import is_herokus_application_line, is_note
from collector.logs.lines.streams import Block
from collector.logs.lines.wrappers import WRAPPERS_MAX, Unwrapped, compose_service, unwrap

type Choose = Callable[[ParsedLines], NDArray[np.bool_]]


@dataclass(slots=True)
class ParsedBlock:
    """The result of parsing a block's lines. ``all_lines`` includes the blank ones."""

    all_lines: int
    requests: list[ParsedLines] = field(default_factory=list)
    notes: int = 0
    unknown: list[Unwrapped] = field(default_factory=list)
    services: set[str] = field(default_factory=set)
    """The services of Docker Compose that have logged requests."""


class LogParser:
    """Parses blocks into columns of the wanted ``fields``. A block's result does not depend on the others.

    A column of all paths is slow. So without that field, ``choose_paths`` may mark the lines that get their path.
    """

    def __init__(
        self, fields: tuple[str, ...], setting: FormatSetting = None, choose_paths: Choose | None = None
    ) -> None:
        self.fields = fields
        self.formats = formats_for(setting)
        self._choose_paths = choose_paths
        self._lines_by_format = Counter[LogFormat](dict.fromkeys(self.formats.exact, 0))

    def parse(self, block: Block) -> ParsedBlock:
        """Parse a block.

        The lines are tried in the *exact* formats, which match from the start, and again after each wrapper is removed.
        What is left and is no known note is tried in the *loose* formats, which may stand behind any prefix.
        """
        lines = block.text.split("\n")
        lines.pop()  # the text ends with a line feed
        result = ParsedBlock(len(lines))
        if block.is_from_heroku:
            lines = [line for line in lines if not is_herokus_application_line(line)]
            result.notes = result.all_lines - len(lines)

        commonest_first = [log_format for log_format, _ in self._lines_by_format.most_common()]
        exact = [*commonest_first, *self.formats.under(block.header)]
        # Most logs have no wrapper, and a given format may describe it, so the lines are first tried as they stand.
        unread = self._read(lines, exact, result)
        rest = [Unwrapped("", lines[index]) for index in unread if lines[index].strip()]
        for _ in range(WRAPPERS_MAX):
            inner = list(unwrap(rest))
            if inner == rest:
                break
            unread = self._read([line.text for line in inner], exact, result)
            rest = [inner[index] for index in unread]
            if inner and compose_service(inner[-1].prefix):
                request_lines = set(inner).difference(rest)
                result.services.update(compose_service(line.prefix) for line in request_lines)

        no_notes = [line for line in rest if line.text != block.header and not is_note(line.text)]
        result.notes += len(rest) - len(no_notes)

        # The prefix may hold a line's only time.
        with_prefixes = [line.prefix + line.text for line in no_notes]
        unread = self._read(with_prefixes, self.formats.loose, result)
        result.unknown = [no_notes[index] for index in unread]
        return result

    def _read(self, lines: Sequence[str], formats: Iterable[LogFormat], result: ParsedBlock) -> Sequence[int]:
        """Add the requests in these formats to the result, and return the indexes of the other lines."""
        rest: Sequence[int] = range(len(lines))
        for log_format in formats:
            if not lines:
                break
            parsed = log_format.parse(lines, (TIME, STATUS, DURATION, PATH, *self.fields))
            if not parsed.found:
                continue
            result.requests += [self._columns(found) for found in parsed.found]
            if log_format in self._lines_by_format:
                self._lines_by_format[log_format] += len(lines) - len(parsed.rest)
            lines = [lines[index] for index in parsed.rest]
            rest = [rest[index] for index in parsed.rest]
        return rest

    def _columns(self, found: Found) -> ParsedLines:
        lines = as_columns(found, self.fields, self.formats.time_format)
        if self._choose_paths is None or PATH in lines.columns:
            return lines
        paths = Column.of_sample(found.values.get(PATH, [""] * len(lines)), self._choose_paths(lines))
        return replace(lines, columns=lines.columns | {PATH: paths})
