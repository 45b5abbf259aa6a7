"""Decode the bytes of a text file in the encodings that editors and shells commonly write (pure)."""

import codecs
import re
from contextlib import suppress

_BYTE_ORDER_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
    codecs.BOM_UTF8: "utf-8",
}
_NOT_WESTERN = re.compile(rb"[\xa1-\xff]{4}|[\xc2\xc3\xe2][\x80-\xbf]|[\x00\x83\x86-\x8b\x8e\x98-\x9b\x9f]")
"""Bytes that suggest a non-Latin script, partial UTF-8, or DOS or Mac OS accents, which Windows-1252 would misread."""


class FileError(ValueError):
    """An error at a given line of a file."""

    def __init__(self, file: str, line: int, problem: str) -> None:
        super().__init__(f"{file}:{line}: {problem}")
        self.file, self.line = file, line


def decode_text(data: bytes, file: str) -> str:
    """Decode ``data`` as UTF-8, UTF-16 or UTF-32 by its first bytes (YAML 1.2, section 5.2), else as Windows-1252.

    Raises :class:`FileError`.
    """
    encoding = next((name for mark, name in _BYTE_ORDER_MARKS.items() if data.startswith(mark)), None)
    # In UTF-16, an ASCII character has one zero byte. Without a byte order mark, its position gives the byte order.
    encoding = encoding or {0: "utf-16-be", 1: "utf-16-le"}.get(data[:2].find(0))
    try:
        return data.decode(encoding or "utf-8").lstrip("\ufeff")
    except UnicodeDecodeError as error:
        if not encoding and not _NOT_WESTERN.search(data):
            with suppress(UnicodeDecodeError):
                return data.decode("cp1252")
        raise FileError(file, data.count(b"\n", 0, error.start) + 1, "not UTF-8 text; save the file as UTF-8") from None
