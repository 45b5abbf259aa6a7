"""Read a secret (token, password or private URL) from a file, and reload it when the file changes (shell)."""

from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

from fivenines_core.io.encodings import decode_text
from fivenines_core.io.reloading import ReloadingValue

MAX_BYTES = 65_536
COPY_SUFFIXES = ("~", ".from-backup")
"""Editors and ``fivenines restore`` leave such copies beside a file."""


def read_secret(file: Path) -> str:
    """Return the secret without its line ending, or the previous one while the file is missing or empty.

    Raises ``OSError`` or ``ValueError`` if the file has never been usable.
    """
    return _reloading_reader(load_secret, file)()


def read_token(file: Path) -> str:
    """Return a secret as :func:`read_secret` does, but fit for a header: one line, without surrounding spaces."""
    return _reloading_reader(_load_token, file)()


def bearer_header(token_file: Path | None) -> dict[str, str]:
    """Return the ``Authorization`` header, reading the token file each time so that the token can be rotated.

    Raises ``OSError`` if there is no token yet.
    """
    if token_file is None:
        return {}
    return {"Authorization": f"Bearer {read_token(token_file)}"}


@cache  # exceptions are not cached, so the next call tries again
def _reloading_reader(read: Callable[[Path], str], file: Path) -> ReloadingValue[str]:
    return ReloadingValue(partial(read, file), file)


def files_in(folder: Path) -> list[Path]:
    """Return a folder's secrets, without copies, subfolders and the hidden entries of a Kubernetes volume."""
    try:
        paths = sorted(folder.iterdir())
    except OSError as error:
        raise type(error)(f"{folder} cannot be read: {error.strerror}; check the path and its permissions") from error
    visible = [path for path in paths if not path.name.startswith(".")]
    return [path for path in visible if not path.name.endswith(COPY_SUFFIXES) and not path.is_dir()]


def load_secret(file: Path) -> str:
    """Return the secret that the file holds now. Raises ``OSError`` or ``ValueError``."""
    try:
        with file.open("rb") as opened:
            data = opened.read(MAX_BYTES + 1)
    except OSError as error:
        raise type(error)(f"{file} cannot be read: {error.strerror}; check the path and its permissions") from error
    if len(data) > MAX_BYTES:
        raise ValueError(f"{file} has more than {MAX_BYTES} bytes; write the secret alone into it")
    secret = decode_text(data, str(file)).strip("\r\n")
    if not secret.strip():
        raise ValueError(f"{file} is empty; write the secret into it")
    return secret


def _load_token(file: Path) -> str:
    token = load_secret(file).strip()
    if not token.isprintable():
        raise ValueError(f"{file} has several lines or invisible characters; write the secret alone into it")
    return token
