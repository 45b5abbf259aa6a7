"""Read a secret (token, password or private URL) from a file, and reload it when the file changes (shell)."""

from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from fivenines_core.io.encodings import decoded
from fivenines_core.io.renewal import Renewed

BYTES_MOST = 65_536


def secret_in(file: Path) -> str:
    """Return the secret without its line ending, or the previous one while the file is missing or empty.

    Raises ``OSError`` or ``ValueError`` if the file has never been usable.
    """
    return _followed(_secret, file)()


def token_in(file: Path) -> str:
    """Return a secret as :func:`read_secret` does, but fit for a header: one line, without surrounding spaces."""
    return _followed(_token, file)()


@cache  # exceptions are not cached, so the next call tries again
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
    secret = decoded(data, str(file)).strip("\r\n")
    if not secret.strip():
        raise ValueError(f"{file} is empty; write the secret into it")
    return secret


def _token(file: Path) -> str:
    token = _secret(file).strip()
    if not token.isprintable():
        raise ValueError(f"{file} has several lines or invisible characters; write the secret alone into it")
    return token
