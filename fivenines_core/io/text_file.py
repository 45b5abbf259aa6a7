"""Reads a file that a person wrote (shell; a contract module)."""

from pathlib import Path

from fivenines_core.io.encodings import FileError, decoded

BYTES_MOST = 8 * 1024 * 1024


def text_in(file: Path, bytes_most: int = BYTES_MOST) -> str:
    """The file's text. Raises ``ValueError`` that names the file and the cause."""
    try:
        with file.open("rb") as opened:
            data = opened.read(bytes_most + 1)
    except OSError as error:
        raise ValueError(f"{file} cannot be read: {error.strerror}") from error
    if len(data) > bytes_most:
        raise FileError(str(file), 1, f"larger than {bytes_most} bytes; is it the right file?")
    return decoded(data, str(file))
