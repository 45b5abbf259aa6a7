"""Find the line that names the fields at an offset of a W3C log or of CSV, in which they may change (pure)."""

import codecs
import re
from collections.abc import Callable

from collector.logs.blocks import decoded, header_in
from collector.logs.lines.csv_headers import (
    SIGN_OF_A_REQUEST,
    TITLE_LINES_MAX,
    delimiter_of,
    likeliest_header,
    replaces,
)
from collector.logs.lines.wrappers import LINE_LENGTH_MAX

_FIELDS = b"\n#Fields:"
_POSSIBLE_HEADER = re.compile(rf"\n(?!.*?(?:{SIGN_OF_A_REQUEST.pattern}))(?=(.+\n))".encode())
"""A line without a sign of a request. It is only looked ahead at, because its line feed begins the next match."""
_STEP_BYTES = 1024 * 1024


class Headings:
    """Searches one file. It remembers how far, so that a rising offset costs only the bytes in between."""

    def __init__(self) -> None:
        self._searched = 0
        """The offset up to which the file has been searched."""
        self._latest = b""
        """The last header that starts before that offset."""
        self._earlier = b""
        """The bytes just before that offset, which show whether a quoted cell of CSV is still open."""

    def before(self, offset: int, read: Callable[[int, int], bytes], csv_header: str) -> bytes:
        """Return the last header that starts before an offset. ``read`` takes a size and an offset.

        If the file begins with a ``csv_header``, it is a line like that one, and otherwise a ``#Fields:`` line.
        """
        if offset < self._searched:
            self._searched = 0
            self._latest = b""
            self._earlier = b""
        while self._searched < offset:
            step = min(offset - self._searched, _STEP_BYTES)
            # A header is found by the line feed before it, so ``data`` begins one byte early. It also goes on beyond the
            # step, so that a header which starts within the step is whole.
            data = self._from_previous_byte(step + LINE_LENGTH_MAX, read)
            if csv_header:
                self._take_csv_headers(data, step, csv_header)
            elif (start := data.rfind(_FIELDS, 0, step + len(_FIELDS) - 1)) >= 0:
                self._latest = first_line_of(data[start + 1 :])
            self._earlier = (self._earlier + data[1 : step + 1])[-LINE_LENGTH_MAX:]
            if len(data) < step:  # the file has ended
                break
            self._searched += step
        return self._latest

    def _take_csv_headers(self, data: bytes, step: int, first_header: str) -> None:
        """Remember the last line that starts within the step, and shares names of columns with the file's first header."""
        for line in _POSSIBLE_HEADER.finditer(data):
            if line.start() < step and replaces(header_in(line[1]), first_header):
                above = self._earlier + data[max(1, line.start() - LINE_LENGTH_MAX) : line.start()]
                # After an odd number of quotes, the line is within a cell, where a stranger may have written it.
                _, _, whole_lines = above[-LINE_LENGTH_MAX:].partition(b"\n")
                is_within_a_cell = whole_lines.count(b'"') % 2 == 1
                if not (self._latest and is_within_a_cell):
                    self._latest = line[1]

    def _from_previous_byte(self, size: int, read: Callable[[int, int], bytes]) -> bytes:
        """Read from one byte earlier, which shows whether a line starts here."""
        if self._searched:
            return read(size, self._searched - 1)
        # Make up a line feed before the first line. More of them replace a byte order mark, so that offsets stay right.
        return b"\n" + read(size, 0).replace(codecs.BOM_UTF8, b"\n" * len(codecs.BOM_UTF8), 1)


def csv_header_of(first_bytes: bytes) -> str:
    """Return the header of a file that may be CSV, or else ""."""
    lines = [line for line in decoded(first_bytes).split("\n")[: TITLE_LINES_MAX + 1] if line]
    header = likeliest_header(lines)
    # A server's first message may have commas too, and searching a large log would be slow.
    delimiter = delimiter_of(header)
    below = lines[lines.index(header) + 1 :] if header else []
    # A row has as many cells as the header, or an open quote because a cell goes on in the next line.
    has_rows = any(line.count(delimiter) >= header.count(delimiter) or line.count('"') % 2 for line in below)
    return header if has_rows or not below else ""


def first_line_of(data: bytes) -> bytes:
    """Return the first line with its line feed and without a byte order mark, or nothing if it is not whole."""
    return data[: data.find(b"\n", 0, LINE_LENGTH_MAX) + 1].removeprefix(codecs.BOM_UTF8)
