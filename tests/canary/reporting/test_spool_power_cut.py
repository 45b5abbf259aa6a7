"""A spool with ``fsync`` after a power cut: only what was synced is left, names as well as contents."""

import os
import stat
from pathlib import Path

import pytest

from canary.reporting.spool_files import DiskStorage
from tests.canary.reporting.spool_runs import Ledger, drain, kill, start_spool
from tests.canary.reporting.spool_samples import second


class SyncRecorder:
    """Records what fsync(2) has made durable below ``root``: each file's content and each folder's names."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._synced: dict[int, bytes | dict[str, int]] = {root.stat().st_ino: {}}

    def sync(self, fd: int) -> None:
        """In place of ``os.fsync`` and ``os.fdatasync``."""
        status = os.fstat(fd)
        (path,) = (one for one in (self._root, *self._root.rglob("*")) if one.stat().st_ino == status.st_ino)
        is_folder = stat.S_ISDIR(status.st_mode)
        self._synced[status.st_ino] = (
            {one.name: one.stat().st_ino for one in path.iterdir()} if is_folder else path.read_bytes()
        )

    def restore(self, to: Path, inode: int | None = None) -> None:
        """Write what is left to ``to``."""
        found = self._synced.get(self._root.stat().st_ino if inode is None else inode, b"")
        if isinstance(found, bytes):
            to.write_bytes(found)
            return
        to.mkdir()
        for name, one in found.items():
            self.restore(to / name, one)


def test_reports_survive_a_power_cut(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """What waits in the queue and what was offered are both there afterwards, in a spool whose folders were new."""
    before, after = tmp_path / "before", tmp_path / "after"
    before.mkdir()
    recorder = SyncRecorder(before)
    monkeypatch.setattr(os, "fsync", recorder.sync)
    monkeypatch.setattr(os, "fdatasync", recorder.sync)
    storage = DiskStorage(before / "spool" / "host", max_bytes=1 << 20, fsync=True)
    spool = start_spool(storage, "b1", ("a",))
    spool.add(second(1), None, 1.0)
    assert spool.next(1.0, 0) is not None
    spool.failed(0, doubtful=True)
    for at in (2, 3):
        spool.add(second(at), None, float(at))
    recorder.restore(after)
    kill(storage)
    storage, ledgers = DiskStorage(after / "spool" / "host", max_bytes=1 << 20), {"a": Ledger()}
    drain(start_spool(storage, "b2", ("a",)), ledgers, 9.0)
    kill(storage)
    assert ledgers["a"].seconds == {1: 1, 2: 1, 3: 1}
