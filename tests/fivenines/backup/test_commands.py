"""``fivenines backup`` and ``fivenines restore``, as an operator uses them."""

import hashlib
import io
import json
import shutil
import sqlite3
import tarfile
from contextlib import closing
from types import SimpleNamespace

import pytest

from collector.ledger.ledger import Ledger
from fivenines.backup.archive import CHECKSUM_NAME, MANIFEST_NAME
from fivenines_core.io.data_folder import lock
from tests.collector.ledger.ledger_samples import stored_counts
from tests.collector.samples import make_batch

pytestmark = pytest.mark.slow


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file() and path.name != "lock")
    return {str(path.relative_to(folder)): path.read_bytes() for path in files}


def test_a_backup_restores_in_another_folder(fivenines, original, empty, tmp_path):
    written = json.loads(fivenines(original, "backup", f"{tmp_path}/backups/", "--json").stdout)
    (archive,) = (tmp_path / "backups").iterdir()
    assert (written["file"], archive.stat().st_mode & 0o777) == (str(archive), 0o600)
    assert "intact" in fivenines(empty, "backup", "--verify", archive).stdout
    (original / ".fivenines/given.json").unlink()  # it names the template's folders
    expected = json.loads(fivenines(original, "ledger", "verify", "--json").stdout)
    before = contents(original)
    shutil.rmtree(original / ".fivenines")

    fivenines(empty, "restore", archive.parent)

    after = contents(empty)
    for name in ("fivenines.yaml", "services.d/shop.yaml", "tokens/read"):
        assert after[name] == before[name]
    for name in (
        "secrets/operator_token",
        "gateway/certificate.pem",
        "cfa/reports/2026-W47/report.html",
        "resolved.json",
    ):
        assert after[f".fivenines/{name}"] == before[f".fivenines/{name}"]
    assert (empty / ".fivenines/secrets/operator_token").stat().st_mode & 0o777 == 0o600
    assert {path.name for path in empty.iterdir()} == {"fivenines.yaml", "services.d", "tokens", ".fivenines"}
    checked = json.loads(fivenines(empty, "ledger", "verify", "--json").stdout)["checked"]
    for kind in ("rows", "versions", "manifests", "counter_records"):
        assert checked[kind] == expected["checked"][kind] > 0


def test_failures_that_a_full_disk_left_in_the_journal_are_restored(fivenines, original, empty, tmp_path):
    with closing(Ledger(original / ".fivenines/collector")) as ledger:
        ledger.record_failure(OSError("the disk is full"))
        ledger.apply([make_batch(1, boot="full")], at=ledger.received_at + 1)
        fivenines(original, "backup", tmp_path / "backup.tar")
    fivenines(empty, "restore", tmp_path / "backup.tar")
    Ledger(empty / ".fivenines/collector").close()
    assert stored_counts(empty / ".fivenines/collector") == stored_counts(original / ".fivenines/collector")


def test_the_state_goes_where_the_configuration_here_says(fivenines, archive, empty, tmp_path):
    own = f"state_dir: state\ncollector: {{data_dir: {tmp_path}/ledger, history: {{url: {tmp_path}/parquet}}}}\n"
    (empty / "fivenines.yaml").write_text(own)
    result = fivenines(empty, "restore", archive)
    assert "fivenines.yaml differs from the backup's and was kept" in result.stderr
    assert (empty / "fivenines.yaml").read_text() == own
    assert "include" in (empty / "fivenines.yaml.from-backup").read_text()
    assert [path.name for path in (empty / "services.d").iterdir()] == ["shop.yaml.from-backup"]
    assert (empty / "state/cfa/cfa.sqlite").exists()
    assert list((tmp_path / "parquet").rglob("*.parquet"))
    fivenines(empty, "ledger", "verify")


def test_separate_components_keep_their_default_folders(fivenines, original, empty, tmp_path):
    (original / "fivenines.yaml").write_text("state_dir: elsewhere\n")
    fivenines(original, "backup", tmp_path / "parts.tar.gz")
    fivenines(empty, "restore", tmp_path / "parts.tar.gz")
    fivenines(empty, "ledger", "verify")
    assert (empty / ".fivenines/cfa/cfa.sqlite").exists()


def test_an_include_from_outside_is_saved_but_not_written_there(fivenines, original, empty, tmp_path):
    shared = tmp_path / "shared.yaml"
    shared.write_text("time_zone: Europe/Berlin\n")
    (original / "fivenines.yaml").write_text(f"include: {shared}\n")
    fivenines(original, "backup", tmp_path / "backup.tar")
    shared.unlink()
    assert "1-shared.yaml.from-backup" in fivenines(empty, "restore", tmp_path / "backup.tar", status=2).stderr
    assert not shared.exists()
    (empty / "1-shared.yaml.from-backup").rename(shared)
    fivenines(empty, "restore", tmp_path / "backup.tar", "--state-dir", "other")
    assert (empty / "other/collector/ledger.db").exists()


def test_existing_state_is_only_set_aside_and_only_on_request(fivenines, original, archive):
    (original / ".fivenines/secrets/operator_token").write_text("newer")
    before = contents(original)
    for component in (".fivenines", ".fivenines/cfa", ".fivenines/collector", ".fivenines/canary/local-canary-1"):
        with lock(original / component, "component"):
            assert "is running" in fivenines(original, "restore", archive, "--force", status=2).stderr
    assert "--force" in fivenines(original, "restore", archive, status=2).stderr
    assert contents(original) == before

    result = json.loads(fivenines(original, "restore", archive, "--force", "--json").stdout)

    former = {name.removeprefix(".fivenines/"): data for name, data in before.items() if name.startswith(".fivenines/")}
    del former["logs/fivenines.log"]
    assert contents(original / result["set_aside"]) == former
    assert (original / ".fivenines/secrets/operator_token").read_text() != "newer"


def repack(archive, change):
    """Rewrite the archive with a changed manifest and members, and a checksum that fits."""
    with tarfile.open(archive) as tar:
        members = {member.name: tar.extractfile(member).read() for member in tar}
    manifest = json.loads(members[MANIFEST_NAME])
    change(manifest, members)
    members[MANIFEST_NAME] = json.dumps(manifest).encode()
    members[CHECKSUM_NAME] = f"{hashlib.sha256(members[MANIFEST_NAME]).hexdigest()}  {MANIFEST_NAME}\n".encode()
    with tarfile.open(archive, "w") as tar:
        for name, data in members.items():
            header = tarfile.TarInfo(name)
            header.size = len(data or b"")
            if data is None:
                header.type, header.linkname = tarfile.SYMTYPE, ".."
            tar.addfile(header, io.BytesIO(data or b""))


def adding(path):
    def change(manifest, members):
        manifest["files"].append({"path": path, "size": 1, "sha256": hashlib.sha256(b"x").hexdigest(), "mode": 0o600})
        members[path] = b"x"

    return change


def test_an_unusable_archive_is_refused_and_changes_nothing(fivenines, original, archive, empty, tmp_path):
    fivenines(original, "backup", tmp_path / "backup.tar.gz")
    plain, compressed = archive.read_bytes(), (tmp_path / "backup.tar.gz").read_bytes()
    damaged = {
        b"": "not a backup",
        b"services: {}": "not a backup",
        plain[: len(plain) // 2]: "truncated",
        compressed[: len(compressed) // 2]: "truncated",
        compressed[:-4]: "truncated",
        compressed[:900] + bytes([compressed[900] ^ 1]) + compressed[901:]: "damaged",
        plain.replace(b"<p>a report", b"<p>a resort"): "report.html does not match its checksum",
        plain.replace(b'"run_by_up":true', b'"run_by_up":null'): "manifest does not match",
    }
    for data, message in damaged.items():
        archive.write_bytes(data)
        assert message in fivenines(empty, "restore", archive, status=1).stderr
    for change, message in (
        (lambda manifest, _: manifest.update(format=2, files="of another form"), "newer fivenines"),
        (lambda manifest, _: manifest["formats"].update(ledger=999), "newer fivenines"),
        (adding("state/../../../escaped"), "outside the folders"),
        (adding(f"{tmp_path}/escaped"), "outside the folders"),
        (lambda manifest, _: manifest.update(config_file="../escaped"), "contradicts"),
        (lambda _, members: members.update({"state/extra.json": b"x"}), "does not list"),
        (lambda _, members: members.update({"secrets/admin_token": None}), "belongs in its place"),
    ):
        archive.write_bytes(plain)
        repack(archive, change)
        assert message in fivenines(empty, "restore", archive, status=1).stderr
    assert "does not exist" in fivenines(empty, "restore", "nothing.tar", status=2).stderr
    assert not list(empty.iterdir())
    assert not list(tmp_path.rglob("escaped"))


def test_a_damaged_database_does_not_replace_the_last_backup(fivenines, original, archive):
    good, ledger = archive.read_bytes(), original / ".fivenines/collector/ledger.db"
    with closing(sqlite3.connect(ledger)) as database:
        (page,) = database.execute("SELECT rootpage FROM sqlite_master WHERE name = 'failures'").fetchone()
        (size,) = database.execute("PRAGMA page_size").fetchone()
    with ledger.open("r+b") as file:
        file.seek((page - 1) * size)
        file.write(bytes(size))
    assert "ledger.db is damaged" in fivenines(original, "backup", archive, status=2).stderr
    assert archive.read_bytes() == good
    assert not list(archive.parent.glob(".*"))


def test_a_ledger_with_a_lost_file_is_saved_with_a_warning(fivenines, original, empty, tmp_path):
    min((original / ".fivenines/collector/history/intervals").rglob("*.parquet")).unlink()
    assert "file_missing" in fivenines(original, "backup", tmp_path / "backup.tar", status=1).stderr
    assert "file_missing" in fivenines(empty, "restore", tmp_path / "backup.tar").stderr


def test_backup_refuses_to_do_harm(fivenines, original, empty, monkeypatch):
    assert "is not a backup" in fivenines(original, "backup", "fivenines.yaml", status=2).stderr
    assert "itself backed up" in fivenines(original, "backup", ".fivenines/cfa/b.tar", status=2).stderr
    assert "nothing to back up" in fivenines(empty, "backup", "b.tar", status=2).stderr
    assert "backup.to" in fivenines(original, "backup", status=2).stderr
    assert "s3://BUCKET" in fivenines(original, "backup", "gs://bucket/b.tar", status=2).stderr
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(total=10**10, free=500 * 10**6))
    assert "500.0 MB free" in fivenines(original, "backup", "b.tar", status=2).stderr
    assert not (original / "b.tar").exists()


def test_a_backup_without_the_engines_state_does_not_pass_for_a_whole_one(fivenines, original, tmp_path):
    engine, archive = original / ".fivenines/cfa", tmp_path / "collector.tar"
    engine.rename(tmp_path / "elsewhere")
    for options in ([], ["--verify"]):
        assert "not in the backup: the alarm engine's state" in fivenines(original, "backup", archive, *options).stderr
    (tmp_path / "elsewhere").rename(engine)
    said = fivenines(original, "restore", archive, "--force").stderr
    (former,) = engine.parent.glob("before-restore-*/cfa")
    assert f"{former} back to {engine}" in said
