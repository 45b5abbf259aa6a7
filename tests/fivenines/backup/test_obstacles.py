"""Backup and restore with read-only folders, mount points and failing disks."""

import errno
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

READ_ONLY = "mount --bind {0} {0} && mount -o remount,bind,ro {0}"
TOKEN = "secrets/operator_token"


@pytest.fixture
def restore_with(archive, tmp_path):
    """Restore after a shell has made these mounts, which only the command sees."""
    shell = ["unshare", "--map-root-user", "--mount", "sh", "-c"]
    trial = [*shell, READ_ONLY.format(tmp_path)]
    if not shutil.which("unshare") or subprocess.run(trial, capture_output=True, check=False).returncode:
        pytest.skip("needs a mount namespace")

    def run(mounts, folder, *options, status=0):
        command = [Path(sys.executable).with_name("fivenines"), "restore", archive, "--force", *options]
        script = f'{mounts} && cd {folder} && exec "$@"'
        done = subprocess.run([*shell, script, "sh", *command], capture_output=True, text=True, check=False)
        assert done.returncode == status, done.stderr
        return done.stdout + done.stderr

    return run


def test_files_that_a_read_only_folder_cannot_take_go_to_the_state_volume(restore_with, original, empty):
    (empty / "..data").mkdir()  # as in a mounted ConfigMap
    (empty / "..data/fivenines.yaml").write_text("cfa: {read_token_file: tokens/read}\n")
    (empty / "fivenines.yaml").symlink_to("..data/fivenines.yaml")
    state = original / ".fivenines"
    (state / "lost+found").mkdir()

    said = restore_with(f"{READ_ONLY.format(empty)} && mount --bind {state} {state}", empty, "--state-dir", state)

    assert f"The former state is in {state}/before-restore-" in said
    assert "tokens/read was not restored (Read-only file system)" in said
    assert (state / "config-from-backup").stat().st_mode & 0o777 == 0o700
    for name in ("fivenines.yaml", "services.d/shop.yaml", "tokens/read"):
        copy = state / "config-from-backup" / f"{name}.from-backup"
        assert str(copy) in said
        assert copy.read_bytes() == (original / name).read_bytes()


def test_nothing_is_restored_without_a_place_for_the_main_file(restore_with, empty, tmp_path):
    said = restore_with(READ_ONLY.format(empty), empty, "--state-dir", tmp_path / "state", status=2)
    assert "nothing was restored" in said
    assert not (tmp_path / "state").exists()


@pytest.mark.parametrize(("mount", "name"), [(READ_ONLY, "gateway"), ("mount -t tmpfs none {0}", "cfa/reports")])
def test_state_that_cannot_be_moved_is_found_before_any_is(restore_with, original, mount, name):
    state = original / ".fivenines"
    (original / "tokens/read").unlink()
    assert "nothing was restored" in restore_with(mount.format(state / name), original, status=2)
    assert not list(state.glob("before-restore-*"))
    assert not (original / "tokens/read").exists()


def break_disk(*_):
    raise OSError(errno.EIO, "Input/output error")


@pytest.mark.parametrize("error", [OSError(errno.EIO, "Input/output error"), KeyboardInterrupt()])
@pytest.mark.parametrize("is_arriving", [False, True])
def test_a_move_that_fails_says_where_the_state_is(fivenines, original, archive, error, is_arriving):
    state, move = original / ".fivenines", shutil.move
    (state / TOKEN).write_text("newer")

    def fail_at_the_ledger(source, target):
        if source.name == "ledger.db" and is_arriving == (target.parent == state / "collector"):
            raise error
        move(source, target)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(shutil, "move", fail_at_the_ledger)
        said = fivenines(original, "restore", archive, "--force", status=2).stderr
    (former,) = state.glob("before-restore-*")
    assert ("only partly restored" if is_arriving else "Nothing was restored") in said
    assert str(former) in said
    fivenines(original, "restore", archive, "--force")
    fivenines(original, "ledger", "verify")
    assert (former / TOKEN).read_text() == "newer"


def test_what_fails_once_the_state_is_in_place_is_a_warning(fivenines, original, archive, monkeypatch):
    (original / "tokens/read").write_text("another-token-of-sufficient-length")
    monkeypatch.setattr("fivenines.backup.restore.sync_folder", break_disk)
    monkeypatch.setattr("fivenines.backup.restore_config.make_folder", break_disk)
    said = fivenines(original, "restore", archive, "--force").output
    for text in ("The former state is in", "may not all be on disk", "config/tokens/read in the archive"):
        assert text in said


def test_a_backup_that_cannot_be_synced_says_that_it_was_written(fivenines, original, archive, monkeypatch):
    monkeypatch.setattr("fivenines.backup.storage.sync_folder", break_disk)
    assert f"{archive} was written, but" in fivenines(original, "backup", archive, status=2).stderr
