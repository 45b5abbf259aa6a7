"""Only its owner can read the database, also in a folder that is open to all."""

import os
from pathlib import Path

import pytest

from cfa.state.database import EngineDatabase
from fivenines_core.io.private_files import IN_MEMORY


@pytest.fixture
def path(tmp_path):
    umask = os.umask(0o022)
    tmp_path.chmod(0o755)
    yield tmp_path / "cfa.sqlite"
    os.umask(umask)


def modes(folder):
    return [file.stat().st_mode & 0o777 for file in folder.iterdir()]


def test_new_and_existing_files_are_private(path):
    with EngineDatabase(path) as first:
        key = first.signing_key()
        assert modes(path.parent) == [0o600] * 3
        for file in path.parent.iterdir():
            file.chmod(0o644)
        with EngineDatabase(path) as second:
            assert second.signing_key() == key
            assert modes(path.parent) == [0o600] * 3


def test_a_damaged_file_and_its_replacement_are_private(path):
    path.write_bytes(b"damaged" * 1000)
    with EngineDatabase(path):
        assert any(path.parent.glob("*.damaged-*"))
        assert set(modes(path.parent)) == {0o600}


def test_a_volume_with_fixed_modes_is_a_warning(path, monkeypatch, caplog):
    def refuse(*_):
        raise PermissionError(1, "Operation not permitted")

    path.touch()
    monkeypatch.setattr(Path, "chmod", refuse)
    with EngineDatabase(path) as database:
        assert not database.is_in_memory
    assert "to other accounts" in caplog.text


def test_a_database_in_memory_leaves_no_file_in_the_working_folder(tmp_path, monkeypatch):
    """A simulated drill uses one."""
    monkeypatch.chdir(tmp_path)
    with EngineDatabase(IN_MEMORY):
        assert list(tmp_path.iterdir()) == []
