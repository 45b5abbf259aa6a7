"""Atomic file writes, and syncing on macOS."""

import errno
import fcntl
import os
from unittest.mock import Mock

import pytest

from fivenines_core.io.durable_files import replace_durably, replacing, sync_data


def test_two_writers_do_not_mix_and_a_private_file_is_never_readable(tmp_path):
    path = tmp_path / "state"
    with replacing(path, mode=0o600) as file:
        assert os.fstat(file.fileno()).st_mode & 0o077 == 0
        file.write(b"slow")
        replace_durably(path, [b"quick", b"er"])
        assert path.read_bytes() == b"quicker"
    assert (path.read_bytes(), path.stat().st_mode & 0o077, list(tmp_path.iterdir())) == (b"slow", 0, [path])


def test_a_failed_sync_leaves_only_the_old_file(tmp_path, monkeypatch):
    path = tmp_path / "state"
    path.write_bytes(b"old")
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", Mock(side_effect=OSError(errno.EIO, "bad disk")))
    with pytest.raises(OSError, match="bad disk"):
        replace_durably(path, [b"new"])
    assert [file.read_bytes() for file in tmp_path.iterdir()] == [b"old"]


def test_an_error_names_the_file_instead_of_its_draft(tmp_path):
    with pytest.raises(FileNotFoundError, match="missing/state'"):
        replace_durably(tmp_path / "missing/state", [])


@pytest.mark.parametrize("refusal", [None, OSError(errno.ENOTSUP, "not supported")])
def test_macos_flushes_the_drive_where_it_can(monkeypatch, refusal):
    monkeypatch.delattr(os, "fdatasync", raising=False)
    monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(fcntl, "fcntl", full := Mock(side_effect=refusal))
    monkeypatch.setattr(os, "fsync", plain := Mock())
    sync_data(7)
    full.assert_called_once_with(7, 51)
    assert plain.called == bool(refusal)
