"""Find log files, and read them whole, whether they are compressed or not (shell)."""

import bz2
import glob
import gzip
import lzma
import os
import pwd
import zlib
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from io import BufferedIOBase, BufferedReader
from pathlib import Path

from collector.logs.blocks import Blocks

BLOCK_BYTES = 1024 * 1024
_OTHER_ARCHIVES = {b"\x28\xb5\x2f\xfd": "unzstd", b"PK\x03\x04": "unzip"}


class LogFileError(Exception):
    """A log cannot be read. The message names the file, the cause and the remedy."""


def find_files(patterns: Iterable[str]) -> list[Path]:
    """Return the files that these names or glob patterns select, each once."""
    found: dict[Path, Path] = {}
    for pattern in patterns:
        path = Path(pattern).expanduser()
        with explaining_errors(path):
            if path.is_dir():
                raise LogFileError(f"{pattern} is a folder; name its logs, as in '{path / 'access.log*'}'")
            names = [str(path)] if path.exists() else glob.glob(str(path), recursive=True)  # noqa: PTH207 -- it may be absolute
            files = [file for file in map(Path, sorted(names)) if not file.is_dir()]
        if not files:
            raise LogFileError(f"no file matches {pattern}")
        found |= {file.resolve(): file for file in files}
    # While a log is being compressed, or after `gunzip --keep`, both files are there.
    return [
        file
        for key, file in found.items()
        if key.suffix not in (".gz", ".bz2", ".xz") or key.with_suffix("") not in found
    ]


def read_blocks(path: Path) -> Iterator[tuple[str, int]]:
    """Yield a file's blocks of lines, each with the number of the file's bytes that have been read."""
    with explaining_errors(path), path.open("rb") as file, unpacked(file, path) as content:
        data = content.read(BLOCK_BYTES)
        blocks = Blocks(data)
        position = 0
        while data:
            position = file.tell() if file.seekable() else 0
            yield blocks.feed(data), position
            data = content.read(BLOCK_BYTES)
        yield blocks.finish(), position


def unpacked(file: BufferedReader, path: Path) -> BufferedIOBase:
    """Return the content of a file, which is the file itself unless it is compressed."""
    start = file.peek()[:4]
    if start in _OTHER_ARCHIVES:
        raise LogFileError(f"{path} is not compressed with gzip, bzip2 or xz; unpack it with {_OTHER_ARCHIVES[start]}")
    if start.startswith(b"\x1f\x8b"):
        return gzip.GzipFile(fileobj=file)
    if start.startswith(b"BZh"):
        return bz2.BZ2File(file)
    return lzma.LZMAFile(file) if start == b"\xfd7zX" else file


@contextmanager
def explaining_errors(path: Path) -> Iterator[None]:
    """Turn an error about this file into a :class:`LogFileError`."""
    try:
        yield
    except PermissionError as error:
        user = _user_name()
        remedy = f"let a group read it, and add the user to that group; for Debian's logs: sudo usermod -aG adm {user}"
        raise LogFileError(f"the user {user} may not read {path}; {remedy}") from error
    except (EOFError, zlib.error, lzma.LZMAError, gzip.BadGzipFile) as error:
        raise LogFileError(f"{path} is damaged or cut off; unpack what is left of it, or leave it out") from error
    except OSError as error:
        raise LogFileError(f"{path} cannot be read: {error.strerror or error}") from error


def _user_name() -> str:
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:  # in a container, the user often has only a number
        return str(os.geteuid())
