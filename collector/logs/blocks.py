"""Cut a stream of bytes into blocks of whole lines (pure)."""

import codecs

LINE_LENGTH_MAX = 64 * 1024
UNREADABLE_LINE = "?"
"""It takes the place of a line that is too long or torn, so that the line is counted as unreadable."""


class Blocks:
    """Decodes one file. Bytes that are not UTF-8 are replaced."""

    def __init__(self, first_bytes: bytes) -> None:
        is_utf_16 = first_bytes.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # as PowerShell saves it
        self._decoder = codecs.getincrementaldecoder("utf-16" if is_utf_16 else "utf-8-sig")("replace")
        self._unfinished = ""
        self._last_line = ""

    def feed(self, data: bytes) -> str:
        """Return the lines that these bytes complete."""
        # A file that was truncated while its server kept its position begins with zeros.
        text = self._unfinished + self._decoder.decode(data)
        for unwanted in "\0\r":
            if unwanted in text:  # far faster than a replacement that finds nothing
                text = text.replace(unwanted, "")
        end = text.rfind("\n") + 1
        self._unfinished = text[end : end + LINE_LENGTH_MAX + 1]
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
        # A JSON object shows by itself whether it is whole.
        is_torn = not line.endswith("}") and _quotes_in(line) < _quotes_in(self._last_line)
        return f"{UNREADABLE_LINE if is_torn or len(line) > LINE_LENGTH_MAX else line}\n"


def _without_long_lines(block: str) -> str:
    # A line that is too long fills at least one of these windows. Looking at them is cheaper than splitting the block.
    window = LINE_LENGTH_MAX // 2
    if all(block.find("\n", start, start + window) >= 0 for start in range(0, len(block), window)):
        return block
    return "\n".join(line if len(line) <= LINE_LENGTH_MAX else UNREADABLE_LINE for line in block.split("\n"))


def _quotes_in(line: str) -> int:
    return line.count('"') - line.count('\\"')
