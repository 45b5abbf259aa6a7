"""The word in a secret's file: a token, a password, an address that nobody else may know (shell; a contract module)."""

from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from fivenines_core.io.encodings import decoded
from fivenines_core.io.renewal import Renewed

BYTES_MOST = 65_536


def secret_in(file: Path) -> str:
    """The word as it is now, without the end of its line; while the file is missing or empty, the one before.

    Raises ``OSError`` or ``ValueError`` if there was none yet.
    """
    return _followed(_secret, file)()


def token_in(file: Path) -> str:
    """As :func:`secret_in`, for what goes into a header: one line, without blanks around it."""
    return _followed(_token, file)()


@cache  # what is raised is not kept: the next call looks again
def _followed(read: Callable[[Path], str], file: Path) -> Renewed[str]:
    return Renewed(partial(read, file), file)


def _secret(file: Path) -> str:
    try:
        with file.open("rb") as opened:
            data = opened.read(BYTES_MOST + 1)
    except OSError as error:
        raise type(error)(f"{file} cannot be read: {error.strerror}; check the path and its permissions") from error
    if len(data) > BYTES_MOST:
        raise ValueError(f"{file} has more than {BYTES_MOST} bytes; write the secret alone into it")
    word = decoded(data, str(file)).strip("\r\n")
    if not word.strip():
        raise ValueError(f"{file} is empty; write the secret into it")
    return word


def _token(file: Path) -> str:
    word = _secret(file).strip()
    if not word.isprintable():
        raise ValueError(f"{file} has several lines or invisible characters; write the secret alone into it")
    return word
