"""File storage for the ledger's Parquet history: a local folder or an S3-compatible bucket (shell).

Writes are atomic: in a folder by rename after fsync, in a bucket because a PUT is atomic.
"""

from pathlib import Path
from typing import Any

import pyarrow as pa
from pyarrow import fs

from collector.ledger.file import HistoryUnavailable
from fivenines_core.io.buckets import connect_to_bucket
from fivenines_core.io.durable_files import make_folder, replace_durably


class HistoryStorage:
    """A folder or bucket. Paths are relative to its root and use ``/``. Methods block and are thread-safe."""

    def __init__(self, filesystem: Any, root: str, *, is_local: bool, address: str) -> None:
        self._fs = filesystem
        self._root = root.rstrip("/")
        self.is_local = is_local
        self.address = address

    def write(self, path: str, data: bytes) -> None:
        """Write a file, durable and visible under ``path`` on return; raises :class:`HistoryUnavailable`."""
        try:
            if self.is_local:
                make_folder(Path(self._root, path).parent)
                replace_durably(Path(self._root, path), [data])
            else:
                with self._fs.open_output_stream(self._full_path(path)) as stream:
                    stream.write(data)
        except (OSError, pa.ArrowException) as error:
            raise HistoryUnavailable(f"{self.address}: {path} cannot be written: {error}") from error

    def read(self, path: str) -> bytes:
        """Read a whole file; raises :class:`FileNotFoundError` or :class:`HistoryUnavailable`."""
        try:
            with self._fs.open_input_stream(self._full_path(path)) as stream:
                return bytes(stream.read())
        except FileNotFoundError:
            raise
        except (OSError, pa.ArrowException) as error:
            raise HistoryUnavailable(f"{self.address}: {path} cannot be read: {error}") from error

    def open(self, path: str) -> Any:
        """Open a pyarrow file for random access; raises :class:`FileNotFoundError`."""
        if self.is_local:
            return pa.memory_map(self._full_path(path))
        return self._fs.open_input_file(self._full_path(path))

    def list(self, folder: str = "") -> list[str]:
        """Return the sorted paths of all files below ``folder``; empty if there is no such folder."""
        selector = fs.FileSelector(self._full_path(folder).rstrip("/"), recursive=True, allow_not_found=True)
        try:
            entries = self._fs.get_file_info(selector)
        except (OSError, pa.ArrowException) as error:
            raise HistoryUnavailable(f"{self.address} cannot be listed: {error}") from error
        return sorted(entry.path[len(self._root) + 1 :] for entry in entries if entry.type == fs.FileType.File)

    def delete(self, path: str) -> None:
        """Delete a file; it is no error if it does not exist."""
        try:
            self._fs.delete_file(self._full_path(path))
        except FileNotFoundError:
            return
        except (OSError, pa.ArrowException) as error:
            raise HistoryUnavailable(f"{self.address}: {path} cannot be deleted: {error}") from error

    def _full_path(self, path: str) -> str:
        return f"{self._root}/{path}"


def open_storage(address: str, *, endpoint_url: str | None = None, region: str | None = None) -> HistoryStorage:
    """Open the storage at ``s3://BUCKET/PREFIX``, ``file:///PATH`` or a path; raises ValueError for any other address.

    S3 credentials come from the environment, as with every AWS SDK.
    """
    if not address.startswith("s3://"):
        if "://" in address and not address.startswith("file://"):
            raise ValueError(f"{address}: write the history's address as s3://BUCKET/PREFIX, file:///PATH or a path")
        root = str(Path(address.removeprefix("file://")).expanduser().absolute())
        return HistoryStorage(fs.LocalFileSystem(), root, is_local=True, address=root)
    filesystem = connect_to_bucket(address, endpoint_url, region or ("us-east-1" if endpoint_url else None))
    return HistoryStorage(filesystem, address.removeprefix("s3://"), is_local=False, address=address)
