"""``fivenines cluster archive`` and ``fivenines cluster restore``, against a real router's front and an archive on disk."""

import asyncio
import json
import shutil

import pytest
from typer.testing import CliRunner

from cluster.archive.directory import DirectoryStore
from fivenines.cli import app
from fivenines.practice.commands.restore_writer import split_batches
from tests.cluster.api.front_world import ACCESS_KEY_ID, SECRET, serving
from tests.cluster.archive.archived_tables import archived_table


@pytest.fixture
def archive(tmp_path):
    """An archive with thirty items of ``orders``, one written each second from 101 on."""
    asyncio.run(archived_table(DirectoryStore(tmp_path / "archive"), lambda n: 100.0 + n))
    return tmp_path / "archive"


@pytest.fixture
def command(tmp_path, monkeypatch):
    """Runs a command in a folder without a stack; the exit status and the standard output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", ACCESS_KEY_ID)
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", SECRET)

    def run(*words):
        result = CliRunner().invoke(app, ["cluster", *map(str, words)])
        return result.exit_code, result.stdout, result.stderr

    return run


@pytest.mark.slow
def test_a_table_is_restored_through_the_stores_api(archive, command, tmp_path):
    """The new table has exactly the items of that time, and the answer says how many, of which partition, and up to which LSN."""
    with serving(tmp_path) as world:
        status, out, err = command(
            "restore", "--table", "orders", "--at", "1970-01-01T00:01:57Z", "--as", "orders-before",
            "--archive", archive, "--endpoint", world.url(), "--json",
        )  # fmt: skip
        assert status == 0, err
        result = json.loads(out)
        assert (result["items"], sum(p["items"] for p in result["partitions"])) == (17, 17)
        assert any(p["later_changes_archived"] for p in result["partitions"])
        items = world.client().scan(TableName="orders-before")["Items"]
        assert sorted(int(item["n"]["N"]) for item in items) == list(range(1, 18))
        assert "17 of 17 items" in err
        status, _, err = command(
            "restore", "--table", "orders", "--as", "orders-before", "--archive", archive, "--endpoint", world.url()
        )
        assert status == 2
        assert "already exists" in err


@pytest.mark.slow
def test_each_partition_whose_archive_ends_early_is_named(archive, command, tmp_path):
    """The last write alone is later than the time that is asked for: the archives of all other partitions may lack something."""
    to = ("--archive", archive, "--endpoint")
    with serving(tmp_path) as world:
        words = ("--table", "orders", "--at", "1970-01-01T00:02:09Z", "--as", "new", *to, world.url(), "--json")
        status, out, err = command("restore", *words)
        assert status == 0, err
        early = [one["partition"] for one in json.loads(out)["partitions"] if not one["later_changes_archived"]]
        assert early
        named = [line.split(" ends ")[0] for line in err.splitlines() if line.startswith("warning: ")]
        assert named == [f"warning: the archive of partition {partition}" for partition in early]
        _, _, err = command("restore", "--table", "orders", "--as", "latest", *to, world.url())
        assert "ends at 1970-01-01T00:02:10Z" in err
        assert "warning" not in err


def test_an_impossible_restore_is_explained(archive, command):
    """An invalid time, an unknown table, no stack and no archive each give one sentence and exit status 2."""
    to = ("--as", "new", "--archive", archive, "--endpoint", "http://127.77.9.2:1")
    for words, expected in [
        (("--table", "orders", "--at", "yesterday", *to), "write it like 2026-11-24T12:00:00Z"),
        (("--table", "orders", "--at", "2999-01-01T00:00:00Z", *to), "future"),
        (("--table", "nothing", *to), "it has: orders"),
        (("--table", "orders", "--as", "new", "--archive", archive), "--endpoint"),
        (("--table", "orders", "--as", "new", "--archive", "/nowhere", *to[4:]), "no folder"),
    ]:
        status, _, err = command("restore", *words)
        assert (status, expected in err) == (2, True), (words, err)


def test_an_intact_archive_verifies_and_a_damaged_one_does_not(archive, command):
    """The exit status is 0, or 1 with the object's name when a byte has changed."""
    status, out, _ = command("archive", "verify", "--archive", archive)
    assert (status, "4 groups, 0 findings" in out) == (0, True), out
    status, out, _ = command("archive", "list", "--archive", archive, "--group", "orders", "--json")
    listed = json.loads(out)
    assert status == 0
    assert sum(group["entries"] for group in listed) == 30
    assert {group["table"] for group in listed} == {"orders"}
    victim = next(path for path in sorted(archive.rglob("*.wal")) if "orders" in str(path))
    data = bytearray(victim.read_bytes())
    data[len(data) // 2] ^= 1
    victim.write_bytes(bytes(data))
    status, out, _ = command("archive", "verify", "--archive", archive)
    assert (status, f"{victim.relative_to(archive)}: " in out) == (1, True), out
    assert command("archive", "list", "--archive", archive)[0] == 0
    status, _, err = command(
        "restore", "--table", "orders", "--as", "new", "--archive", archive, "--endpoint", "http://127.77.9.2:1"
    )
    assert (status, "checksum" in err) == (1, True)


def test_the_configured_archive_is_used_and_a_wrong_one_is_reported(archive, command, tmp_path):
    """The configuration applies without --archive. A missing or invalid archive is an error."""
    shutil.copytree(archive, tmp_path / ".fivenines" / "archive")
    assert command("archive", "list")[0] == 0
    (tmp_path / "off.yaml").write_text('cluster: {archive: {store: "off"}}\n')
    assert "the archive is off" in command("archive", "list", "--config", tmp_path / "off.yaml")[2]
    assert "is no archive" in command("archive", "list", "--archive", "http://x")[2]


@pytest.mark.slow
def test_batches_fit_batch_write_item():
    small = [{"pk": {"S": str(n)}} for n in range(60)]
    assert [len(batch) for batch in split_batches(small)] == [25, 25, 10]
    large = [{"pk": {"S": "x" * 300_000}} for _ in range(30)]
    assert max(len(batch) for batch in split_batches(large)) == 13
    assert sum(len(batch) for batch in split_batches(large)) == 30
