"""Pack a folder into a backup archive, and unpack one while checking every byte (shell).

An archive is a tar file, usually compressed with gzip. Its first member is the manifest, its second the manifest's
SHA-256, and the rest are the regular files that the manifest lists, in that order.
"""

import contextlib
import gzip
import hashlib
import io
import os
import tarfile
import zlib
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import IO, cast

import msgspec

from fivenines.backup.manifest import FileEntry, InvalidArchive, Manifest, decode_manifest
from fivenines.backup.scratch import require_space
from fivenines_core.io.durable_files import sync_file

MANIFEST_NAME, CHECKSUM_NAME = "fivenines-backup.json", "fivenines-backup.json.sha256"
MANIFEST_BYTES_MAX = 128 * 2**20
CHECKSUM_BYTES_MAX = 1000
CHUNK_BYTES = 2**20
SYNC_BYTES = 8 * 2**20
"""An archive is synced in steps, because one large sync would delay the ledger's commits on the same disk."""
_GZIP_MAGIC = b"\x1f\x8b"
_READ_ERRORS = (tarfile.TarError, EOFError, zlib.error, gzip.BadGzipFile)

Progress = Callable[[float], None]
"""Receives the fraction of a step that is done."""


def describe_files(folder: Path) -> list[FileEntry]:
    """Return an entry for each file below ``folder``."""
    entries = []
    for path in sorted(path for path in folder.rglob("*") if path.is_file()):
        with path.open("rb") as file:
            digest, status = hashlib.file_digest(file, "sha256").hexdigest(), path.stat()
        entries.append(FileEntry(path.relative_to(folder).as_posix(), status.st_size, digest, status.st_mode & 0o777))
    return entries


class _SyncedWriter(io.RawIOBase):
    def __init__(self, file: IO[bytes]) -> None:
        self._file, self._unsynced = file, 0

    def write(self, data: bytes) -> int:  # type: ignore[override]
        self._unsynced += self._file.write(data)
        if self._unsynced >= SYNC_BYTES:
            self.sync()
        return len(data)

    def sync(self) -> None:
        self._file.flush()
        sync_file(self._file.fileno())
        self._unsynced = 0


def pack(folder: Path, manifest: Manifest, archive: Path, progress: Progress, *, compress: bool) -> None:
    """Write the manifest and its files in ``folder`` to the new file ``archive``, which only its owner can read."""
    encoded = msgspec.json.encode(manifest)
    done, total = 0, manifest.size or 1
    with open(archive, "xb", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
        output = _SyncedWriter(file)
        writer = (
            gzip.GzipFile("", "wb", compresslevel=1, fileobj=output) if compress else contextlib.nullcontext(output)
        )
        with writer as stream, tarfile.open(fileobj=cast("IO[bytes]", stream), mode="w|") as tar:
            for name, data in ((MANIFEST_NAME, encoded), (CHECKSUM_NAME, _checksum_line(encoded))):
                tar.addfile(_header(name, len(data), manifest), io.BytesIO(data))
            for entry in manifest.files:
                with (folder / entry.path).open("rb") as source:
                    tar.addfile(_header(entry.path, entry.size, manifest), source)
                done += entry.size
                progress(done / total)
        output.sync()


def _checksum_line(manifest: bytes) -> bytes:
    return f"{hashlib.sha256(manifest).hexdigest()}  {MANIFEST_NAME}\n".encode()


def _header(name: str, size: int, manifest: Manifest) -> tarfile.TarInfo:
    header = tarfile.TarInfo(name)
    header.size, header.mode, header.mtime = size, 0o600, int(manifest.created_at)
    return header


@contextlib.contextmanager
def _open(archive: Path) -> Iterator[tarfile.TarFile]:
    """Yield the archive positioned at its manifest, and turn errors of its format into :class:`InvalidArchive`."""
    with archive.open("rb") as file:
        is_compressed = file.peek(2)[:2] == _GZIP_MAGIC
        with gzip.GzipFile(fileobj=file) if is_compressed else contextlib.nullcontext(file) as stream:
            try:
                # A tar file begins with the name of its first member, padded with zero bytes.
                if stream.read(len(MANIFEST_NAME) + 1) != MANIFEST_NAME.encode() + b"\0":
                    raise InvalidArchive("it is empty, or not a backup of fivenines")
                stream.seek(0)
                with tarfile.open(fileobj=cast("IO[bytes]", stream), mode="r:") as tar:
                    yield tar
            except _READ_ERRORS as error:
                raise InvalidArchive(f"it is truncated or damaged ({error})") from error


def looks_like_backup(path: Path) -> bool:
    """Return True if the file begins like a backup."""
    try:
        with _open(path):
            return True
    except InvalidArchive:
        return False


def unpack(archive: Path, folder: Path, known_formats: Mapping[str, int], progress: Progress) -> Manifest:
    """Unpack the archive into the empty ``folder``. Raises :class:`InvalidArchive` unless it matches its manifest.

    ``known_formats`` has the newest version of each data format that this release can read.
    """
    with _open(archive) as tar:
        encoded = _next_member(tar, MANIFEST_NAME, range(MANIFEST_BYTES_MAX)).read()
        if _next_member(tar, CHECKSUM_NAME, range(CHECKSUM_BYTES_MAX)).read() != _checksum_line(encoded):
            raise InvalidArchive("it is damaged: the manifest does not match its checksum")
        manifest = decode_manifest(encoded, known_formats)
        done, total = 0, manifest.size or 1
        require_space(folder, total)
        for entry in manifest.files:
            exact_size = range(entry.size, entry.size + 1)
            source = _next_member(tar, entry.path, exact_size)
            digest = hashlib.sha256()
            path = folder / entry.path
            path.parent.mkdir(parents=True, exist_ok=True)
            with path.open("xb") as file:
                while chunk := source.read(CHUNK_BYTES):
                    digest.update(chunk)
                    done += file.write(chunk)
                    progress(done / total)
            if digest.hexdigest() != entry.sha256:
                raise InvalidArchive(f"it is damaged: {entry.path} does not match its checksum")
            # Drop special bits such as setuid, and always let the owner read and write.
            path.chmod(entry.mode & 0o777 | 0o600)
        if (extra := tar.next()) is not None:
            raise InvalidArchive(f"it holds {extra.name!r}, which its manifest does not list")
        while tar.fileobj.read(CHUNK_BYTES):  # gzip checks its own length and checksum at the end
            pass
    return manifest


def _next_member(tar: tarfile.TarFile, name: str, sizes: range) -> IO[bytes]:
    """Return the next member's content. It must be a regular file with this name, and a size within ``sizes``."""
    member = tar.next()
    if member is None:
        raise InvalidArchive(f"it is truncated or damaged: {name} is missing")
    content = tar.extractfile(member) if member.isreg() and member.name == name and member.size in sizes else None
    if content is None:
        raise InvalidArchive(f"it is damaged: {member.name!r} is not the file {name} that belongs in its place")
    return content
