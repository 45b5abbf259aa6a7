"""Decode the bytes of a text file in the encodings that editors and shells commonly write (pure)."""

import json
import re
from contextlib import suppress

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
    encoding = json.detect_encoding(data)  # JSON and YAML have the same rule
    try:
        return data.decode(encoding).lstrip("\ufeff")
    except UnicodeDecodeError as error:
        if encoding == "utf-8" and not _NOT_WESTERN.search(data):
            with suppress(UnicodeDecodeError):
                return data.decode("cp1252")
        line = error.object.count(b"\n", 0, error.start) + 1
        raise FileError(file, line, "not UTF-8 text; save the file as UTF-8") from None
