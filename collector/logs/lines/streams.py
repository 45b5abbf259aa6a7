"""Remember what the earlier lines of a *stream*, one file or one shipper, say about the later ones (pure).

Three things are carried from one text to the next: the latest header that names the columns (CSV or W3C), whether
Heroku's router writes into the stream, and an unfinished last line. That is a long line which a container's runtime has
cut into *pieces*, or a row of CSV with a line break in a quoted cell. Each block can then be parsed by itself.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from collector.logs.lines.csv_headers import SIGN_OF_A_REQUEST, TITLE_LINES_MAX, delimiter_of, names_in, replaces
from collector.logs.lines.formats import Formats
from collector.logs.lines.log_format import STATUS, TIME, LogFormat
from collector.logs.lines.notes import may_be_a_request
from collector.logs.lines.tables import W3C_HEADER
from collector.logs.lines.wrappers import LINE_LENGTH_MAX, innermost

_LINES_AMONG_PIECES = 20
"""The pieces of a long line are looked for among so many last lines. A container's other stream may come between."""
_WITH_W3C_HEADER = re.compile(f"^.*{W3C_HEADER}.*", re.MULTILINE)
_HEROKU_ROUTER = re.compile(r'^[^"\n]{0,200}heroku[\[/ ]router\]?(?::| -) (?:at|sock)=[^"\n]++(?<==)"', re.MULTILINE)
"""The start of a line such as ``heroku[router]: at=info method=GET path="``.

It must reach the line's first quote. A stranger cannot write that quote into another server's log, and so cannot make
it look like Heroku's.
"""
_STATUS_CELL = re.compile(r"(?<![\w.:/-])[1-5]\d\d(?![\w:/-])")
"""A number from 100 to 599 that is no part of an address, a time or a path."""
_OPEN_CELL = re.compile(r'(?<![^,;\t|]) ?"(?>(?:[^"]++|"")*)$')
"""A cell of CSV that begins with a quote, and goes on in the next line."""


class Block(NamedTuple):
    """Whole lines, with all that is needed to parse them."""

    text: str
    header: str = ""
    is_from_heroku: bool = False


class Stream:
    """Makes blocks of a stream's text."""

    def __init__(self, formats: Formats) -> None:
        self._formats = formats
        self._header = formats.header
        self._is_from_heroku = False
        self._unfinished = ""

    def take_header(self, line: str) -> None:
        """Read the following lines by this one, if it is the header of a table."""
        if self._is_header(line):
            self._header = line

    def _is_header(self, line: str) -> bool:
        # ``under`` gives a format only for a usable header. A later header that lacks the status must still replace the
        # old one, so that its rows are unreadable, and are not read by the old columns.
        return bool(self._formats.under(line)) or replaces(line, self._header)

    def blocks(self, text: str) -> Iterator[Block]:
        """Yield the blocks of some whole lines. The first pieces of a long line wait for the next call."""
        if not text:
            return
        text = self._unfinished + text
        self._is_from_heroku = self._is_from_heroku or _is_from_heroku(text)
        self.take_header(text[: text.find("\n")])
        if names_in(self._header) or self._has_header_below_a_title(text):
            yield from self._tables(text)
            return
        text, self._unfinished = _whole_lines(text)
        # IIS writes a new header whenever it starts, perhaps with other columns.
        start = 0
        for end, header in _w3c_headers(text):
            yield Block(text[start:end], self._header, self._is_from_heroku)
            self._header = header
            start = end
        yield Block(text[start:], self._header, self._is_from_heroku)

    def _has_header_below_a_title(self, text: str) -> bool:
        first_lines = text[:LINE_LENGTH_MAX].split("\n", TITLE_LINES_MAX + 1)[:-1]
        return any(names_in(line) and self._formats.under(line) for line in first_lines)

    def _tables(self, text: str) -> Iterator[Block]:
        """Yield a block for each header of CSV, with each row on one line. A row whose quote is still open waits."""
        table = self._formats.under(self._header)
        rows: list[str] = []
        open_row = ""
        for line in _lines_apart_from_headers(text, self._header):
            has_lone_quote = line.count('"') % 2 == 1
            # The quote of a torn row is never closed, and must not swallow the requests after it.
            is_next_row = open_row and not has_lone_quote and _is_request(line, table)
            if is_next_row or len(open_row) > LINE_LENGTH_MAX:
                rows.append(open_row)
                open_row = ""
            if open_row and has_lone_quote:  # the line closes the cell
                rows.append(open_row.replace("\n", " ") + f"{line}\n")
                open_row = ""
            elif open_row or (has_lone_quote and _OPEN_CELL.search(line)):
                open_row += f"{line}\n"
            elif not SIGN_OF_A_REQUEST.search(line) and self._is_header(line):
                if rows:
                    yield Block("".join(_with_title_as_comments(rows)), self._header, self._is_from_heroku)
                self._header = line
                table = self._formats.under(line)
                rows = [f"{line}\n"]
            else:
                rows.append(f"{line}\n")
        self._unfinished = open_row
        yield Block("".join(rows), self._header, self._is_from_heroku)

    def finish(self) -> Block:
        """Return the lines whose end never came."""
        return Block(self._unfinished, self._header, self._is_from_heroku)


def _is_from_heroku(text: str) -> bool:
    beginning = text[:2_000]
    # Searching every block of every log would be slow.
    may_be_herokus = "heroku" in beginning or re.search(r"\bapp[\[/ ]", beginning)
    return bool(may_be_herokus and _HEROKU_ROUTER.search(text))


def _w3c_headers(text: str) -> Iterator[tuple[int, str]]:
    """Yield the position and the text of each header, which a shipper may have wrapped."""
    if "#" not in text or W3C_HEADER not in text:  # one character is found much faster
        return
    for line in _WITH_W3C_HEADER.finditer(text):
        header = innermost(line[0]).text
        if header.startswith(W3C_HEADER):
            yield line.start(), header


def _whole_lines(text: str) -> tuple[str, str]:
    """Split a text into its whole lines, and the pieces of long lines whose last piece is still to come.

    The last lines are examined backwards. A piece has to wait unless a line of the same stream, such as stdout, ends
    after it.
    """
    pieces = ""
    ended_streams = set()
    end = len(text)
    for _ in range(_LINES_AMONG_PIECES):
        if not end:
            break
        start = text.rfind("\n", 0, end - 1) + 1
        line = innermost(text[start : end - 1])
        if line.is_continued and line.stream not in ended_streams:
            pieces = text[start:end] + pieces
            text = text[:start] + text[end:]
        else:
            ended_streams.add(line.stream)
        end = start
    return text, pieces


def _is_request(line: str, table: Sequence[LogFormat]) -> bool:
    return any(each.parse([line], (TIME, STATUS)).found for each in table)


def _lines_apart_from_headers(text: str, header: str) -> Iterator[str]:
    """Yield the lines. If an export lacks its last line feed, ``cat`` joins the next one's header to its last row."""
    names = [name for name in names_in(header) if name]
    endings = (*names, *(f'"{name}"' for name in names))
    for line in text.split("\n")[:-1]:
        start = _start_of_joined_header(line, header, endings) if line.endswith(endings) else 0
        if start:
            yield line[:start]
        yield line[start:]


def _start_of_joined_header(line: str, header: str, spellings: Sequence[str]) -> int:
    """Return where the header's names begin, in any order, behind a whole row. Return 0 if they do not.

    For the header ``time,status``, they begin after the 200 in ``12:00:01,200time,status``.
    """
    delimiter = delimiter_of(header)
    delimiters = header.count(delimiter)
    joined, *others = line.rsplit(delimiter, delimiters)
    first_name = max(filter(joined.endswith, spellings), key=len, default="")
    if not first_name or not set(others).issubset(spellings):
        return 0
    row = joined.removesuffix(first_name).removesuffix("\ufeff")
    return len(row) if row.count(delimiter) >= delimiters and SIGN_OF_A_REQUEST.search(row) else 0


def _with_title_as_comments(rows: list[str]) -> list[str]:
    """Turn the last rows above a header into comments if they may be its title, or Excel's ``sep=,``."""
    start = len(rows)
    while start > max(0, len(rows) - TITLE_LINES_MAX) and _may_be_a_title(rows[start - 1]):
        start -= 1
    return [*rows[:start], *(f"# {row}" if row.strip() else row for row in rows[start:])]


def _may_be_a_title(row: str) -> bool:
    return not (may_be_a_request(row.rstrip()) or _STATUS_CELL.search(row))
