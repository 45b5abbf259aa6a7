"""Find log files, and read them whole, whether they are compressed or not (shell)."""

import glob
import os
import pwd
import sys
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import BinaryIO, NamedTuple

from collector.logs.copies import find_copies
from collector.logs.positions import PACKED_SUFFIXES
from collector.logs.unpacking import MAGIC_BYTES, DamagedError, ExpansionError, Unpacker, compression_of

BLOCK_BYTES = 1024 * 1024
STANDARD_INPUT = Path("/dev/stdin")
_COMPARED_BYTES = 4096
_FILLER_SHARE = 0.75
"""Unpacked chunks are held back while this share of them is repetition.

They may be the filler of a compression bomb, which would be slow to parse. If so, the unpacker soon raises an error.
"""


class LogFileError(Exception):
    """A log cannot be read. The message names the file, the cause and the remedy."""


class FoundFiles(NamedTuple):
    """The ``paths`` to read, and for each of the ``copies`` the path that has all its lines."""

    paths: list[Path]
    copies: dict[Path, Path]


def find_files(patterns: Iterable[str]) -> FoundFiles:
    """Return the files that these names or glob patterns select. ``-`` is ``STANDARD_INPUT``."""
    # Of several names for one file, such as a link and its target, only one is kept.
    paths = {path.resolve(): path for pattern in patterns for path in _selected_by(pattern)}.values()
    # Only regular files are searched for copies, because a pipe can be read only once.
    files = {path for path in paths if path != STANDARD_INPUT and path.is_file()}
    plain_first = sorted(files, key=lambda path: (path.suffix in PACKED_SUFFIXES, path))
    copies = find_copies(plain_first, _readable_chunks)
    for path in plain_first:
        plain = path.with_suffix("")
        if path.suffix in PACKED_SUFFIXES and plain in files and not any(_readable_chunks(path)):
            copies[path] = copies.get(plain, plain)  # its compression has only just begun
    return FoundFiles([path for path in paths if path not in copies], copies)


def _selected_by(pattern: str) -> list[Path]:
    if pattern == "-":
        return [STANDARD_INPUT]
    path = Path(pattern).expanduser()
    with explaining_errors(path):
        if path.is_dir():
            raise LogFileError(f"{pattern} is a folder; name its logs, as in '{path / 'access.log*'}'")
        names = [str(path)] if path.exists() else glob.glob(str(path), recursive=True)  # noqa: PTH207 -- it may be absolute
        files = [file for file in map(Path, sorted(names)) if not file.is_dir()]
        for file in files:
            if file.is_symlink() and not file.exists():
                raise LogFileError(describe_broken_link(file))
    if not files:
        raise LogFileError(f"no file matches {pattern}")
    return files


def describe_broken_link(link: Path) -> str:
    """Return the cause and the remedy for a link that leads nowhere."""
    target = os.path.realpath(link)
    return f"{link} is a link to {target}, which is not there; in a container, mount that folder too, or else remove the link"


def _readable_chunks(path: Path) -> Iterator[bytes]:
    # A half-written archive is a copy too. If a file is no copy, its error comes again when it is read.
    with explaining_errors(path), path.open("rb") as file, suppress(DamagedError):
        yield from _chunks_in(file, path, _COMPARED_BYTES)


def read_chunks(path: Path) -> Iterator[tuple[bytes, int]]:
    """Yield a file's unpacked content, each chunk with the position in the file, which is 0 in a pipe."""
    with explaining_errors(path), _opened(path) as file:
        for chunk in _chunks_in(file, path, BLOCK_BYTES):
            yield chunk, file.tell() if file.seekable() else 0


def _opened(path: Path) -> AbstractContextManager[BinaryIO]:
    # Standard input cannot be opened by its name if it is a socket, or another user's pipe.
    return nullcontext(sys.stdin.buffer) if path == STANDARD_INPUT else path.open("rb")


def _chunks_in(file: BinaryIO, path: Path, size: int) -> Iterator[bytes]:
    first_bytes = file.read(MAGIC_BYTES)
    refuse_zip(first_bytes, path)
    if compression := compression_of(first_bytes):
        unpacker = Unpacker(compression, first_bytes)
        waiting = []
        while chunk := unpacker.read(size, file.read):
            waiting.append(chunk)
            if unpacker.repeated_bytes < _FILLER_SHARE * size:
                yield from waiting
                waiting = []
        yield from waiting
        if unpacker.is_within_frame:
            raise DamagedError
    else:
        chunk = first_bytes + file.read(size - len(first_bytes))
        while chunk:
            yield chunk
            chunk = file.read(size)


def refuse_zip(first_bytes: bytes, path: Path) -> None:
    """Raise :class:`LogFileError` if a file is a zip archive."""
    if first_bytes.startswith(b"PK\x03\x04"):
        raise LogFileError(f"{path} is a zip archive; unpack it with unzip, and move the archive away")


@contextmanager
def explaining_errors(path: Path) -> Iterator[None]:
    """Turn an error about this file into a :class:`LogFileError`."""
    try:
        yield
    except PermissionError as error:
        user = _user_name()
        remedy = f"let a group read it, and add the user to that group; for Debian's logs: sudo usermod -aG adm {user}"
        raise LogFileError(f"the user {user} may not read {path}; {remedy}") from error
    except ExpansionError as error:
        raise LogFileError(f"{path} {error}") from error
    except DamagedError as error:
        raise LogFileError(f"{path} is damaged or cut off; unpack what is left of it, or leave it out") from error
    except OSError as error:
        raise LogFileError(f"{path} cannot be read: {error.strerror or error}") from error


def _user_name() -> str:
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:  # in a container, the user often has only a number
        return str(os.geteuid())
