"""Cut a stream of bytes into blocks of whole lines (pure)."""

import codecs

from collector.logs.json_array import as_unreadable, is_json_array, objects_as_lines
from collector.logs.lines.wrappers import LINE_LENGTH_MAX, UNREADABLE_LINE


class Blocks:
    """Decodes one file. Bytes that are not UTF-8 are replaced."""

    def __init__(self, first_bytes: bytes) -> None:
        is_utf_16 = first_bytes.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # as PowerShell saves it
        self._decoder = codecs.getincrementaldecoder("utf-16" if is_utf_16 else "utf-8-sig")("replace")
        # A few files end their lines with a carriage return alone. In all others it is deleted, because a stranger could
        # otherwise forge a line by putting one into a request.
        ends_lines_with_return = first_bytes.count(b"\r") > 2 * first_bytes.count(b"\n")
        self._in_place_of_return = "\n" if ends_lines_with_return else ""
        self._is_json_array = is_json_array(first_bytes)
        self._unfinished = ""
        self._last_line = ""

    def feed(self, data: bytes) -> str:
        """Return the lines that these bytes complete."""
        # A file that was truncated while its server kept its position begins with zeros.
        text = self._unfinished + self._decoder.decode(data)
        if "\0" in text:  # far faster than a replacement that finds nothing
            text = text.replace("\0", "")
        if "\r" in text:
            text = text.replace("\r", self._in_place_of_return)
        if self._is_json_array:
            lines, self._unfinished = objects_as_lines(text)
            return _without_long_lines(lines)
        end = text.rfind("\n") + 1
        self._unfinished = text[end : end + LINE_LENGTH_MAX + 1]  # just enough to show that a line is too long
        if not end:
            return ""
        block = _without_long_lines(text[:end])
        self._last_line = block[block.rfind("\n", 0, -1) + 1 :]
        return block

    def finish(self) -> str:
        """Return a last line without a line feed. Editors save it so, but a server may also be in the middle of it."""
        line = self._unfinished
        if not line:
            return ""
        if self._is_json_array:
            return as_unreadable(line)
        # A line with fewer quotes than the one before is taken to be cut off. A JSON object shows that by itself.
        is_torn = not line.endswith("}") and _quotes_in(line) < _quotes_in(self._last_line)
        return f"{UNREADABLE_LINE if is_torn or len(line) > LINE_LENGTH_MAX else line}\n"


def decoded(lines: bytes) -> str:
    """Return the text of some whole lines."""
    return Blocks(b"").feed(lines)


def header_in(line: bytes) -> str:
    """Return the text of a line, without its end."""
    return decoded(line + b"\n").rstrip("\n")


def _without_long_lines(block: str) -> str:
    # A line that is too long fills at least one of these windows. Looking at them is cheaper than splitting the block.
    window = LINE_LENGTH_MAX // 2
    if all(block.find("\n", start, start + window) >= 0 for start in range(0, len(block), window)):
        return block
    return "\n".join(line if len(line) <= LINE_LENGTH_MAX else UNREADABLE_LINE for line in block.split("\n"))


def _quotes_in(line: str) -> int:
    return line.count('"') - line.count('\\"')
