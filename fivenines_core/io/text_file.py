"""Read a user-written text file, with a size limit and encoding detection (shell)."""

from pathlib import Path

from fivenines_core.io.encodings import FileError, decode_text

MAX_BYTES = 8 * 1024 * 1024


def read_text_file(file: Path, max_bytes: int = MAX_BYTES) -> str:
    """Return the file's text. Raises a ``ValueError`` that names the file and the cause."""
    try:
        with file.open("rb") as opened:
            data = opened.read(max_bytes + 1)
    except OSError as error:
        raise ValueError(f"{file} cannot be read: {error.strerror}") from error
    if len(data) > max_bytes:
        raise FileError(str(file), 1, f"larger than {max_bytes} bytes; is it the right file?")
    return decode_text(data, str(file))
