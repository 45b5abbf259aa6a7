"""A restore undoes no revocation and repeats no mail, or says that it cannot tell."""

import asyncio
import json
import shutil
import sqlite3
import time
from contextlib import closing

import msgspec
import pytest

from cfa.customers.sent import UNKNOWN_UNTIL, SentReport, SentReports
from cfa.state.database import Commit, EngineDatabase
from cfa.state.version import VERSION
from collector.gateway.folder import GatewayFolder
from fivenines_core.wire.api_customers import SentVersion

pytestmark = pytest.mark.slow

DATABASE = ".fivenines/cfa/cfa.sqlite"
OPERATOR_TOKEN = ".fivenines/secrets/operator_token"
ADDRESS = "it@acme.example"
IN_DATABASE = {"replaced_secrets", "removed_users", "unsubscriptions", "sent_statements", "sent_reports"}


def engine(folder):
    return EngineDatabase(folder / DATABASE)


def gateway(folder):
    return GatewayFolder(folder / ".fivenines/gateway")


def store_statement(database, period, **addresses):
    sent = SentVersion(version=1, is_correction=False, released_at=1.0, by=None, lines=(), **addresses)
    report = SentReport("acme", period, sent)
    database.add_customer_reports([(report.key.id, msgspec.json.encode(report), period.encode())])


def statements(database):
    """Return by period whether acme's statement is waiting, delivered or cancelled."""
    sent = SentReports(database)
    asyncio.run(sent.load())
    versions = {period: sent.released("acme", period) for period in ("2026-10", "2026-11")}
    states = ("waiting", "delivered", "cancelled")
    return {
        period: state for period in versions for each in versions[period] for state in states if getattr(each, state)
    }


def facts(folder):
    registry = gateway(folder).read_registry()
    with engine(folder) as database:
        return {
            "tokens": [token for token in ("kept", "removed", "old", "new") if registry.location_of(token)],
            "users": [user.name for user in database.users()],
            "subscribers": database.subscriber_tokens(),
            "statements": statements(database),
            "marks": database.reports_sent(),
            "is_held": database.meta(UNKNOWN_UNTIL) > 0,
        }


AS_BEFORE_THE_RESTORE = {
    "tokens": ["kept", "new"],
    "users": ["ann"],
    "subscribers": {"stays"},
    "statements": {"2026-10": "delivered", "2026-11": "waiting"},
    "marks": {"boss": 202648},
    "is_held": False,
}
AS_IN_THE_BACKUP = {
    "tokens": ["kept", "removed", "old"],
    "users": ["ann", "bob"],
    "subscribers": {"stays", "leaves", "returns"},
    "statements": {"2026-10": "cancelled"},
    "marks": {},
    "is_held": True,
}
ONLY_LOCATIONS = AS_IN_THE_BACKUP | {"tokens": ["kept", "new"]}


@pytest.fixture
def archive(fivenines, original, tmp_path):
    """Take a backup, after which people leave and mails are sent."""
    for name, token in (("az1", "kept"), ("az2", "removed"), ("az3", "old")):
        gateway(original).update_registry(lambda old, name=name, token=token: old.with_secret(name, token, 1.0))
    with engine(original) as database:
        database.signing_key()
        database.apply(Commit(cursor=1, received_at=100.0), 100.0)
        for name in ("ann", "bob"):
            database.add_user(name, None, 1.0)
        for token in ("stays", "leaves", "returns"):
            database.save_subscriber(token, "acme", 1.0, b"{}")
        store_statement(database, "2026-10", waiting=(ADDRESS,))
        database.set_report_marks({"boss": 202647})
    fivenines(original, "backup", tmp_path / "backup.tar")

    gateway(original).update_registry(lambda old: old.without("az2", 2.0).with_secret("az3", "new", 2.0))
    (original / OPERATOR_TOKEN).write_text("replaced")
    with engine(original) as database:
        database.remove_user("bob")
        database.delete_subscriber("leaves")
        database.save_subscriber("returns", "acme", None, b"{}")  # it has left, and somebody has typed it in again
        store_statement(database, "2026-10", delivered=(ADDRESS,))
        store_statement(database, "2026-11", waiting=(ADDRESS,))
        database.set_report_marks({"boss": 202648})
    return tmp_path / "backup.tar"


@pytest.fixture
def restore(fivenines, archive):
    """Restore in a folder, and return the reasons for what could not be kept."""

    def run(folder, file=archive):
        return json.loads(fivenines(folder, "restore", file, "--force", "--json").stdout)["kept"]["unknown"]

    return run


def execute(folder, statement):
    with closing(sqlite3.connect(folder / DATABASE, isolation_level=None)) as database:
        return database.execute(statement).fetchone()


def damage(folder, table):
    (page,) = execute(folder, f"SELECT rootpage FROM sqlite_master WHERE name = '{table}'")
    (size,) = execute(folder, "PRAGMA page_size")
    with (folder / DATABASE).open("r+b") as file:
        file.seek((page - 1) * size)
        file.write(bytes(size))


def test_what_only_moves_forward_is_kept_and_named(fivenines, original, archive):
    said = fivenines(original, "restore", archive, "--force").output
    assert facts(original) == AS_BEFORE_THE_RESTORE
    assert (original / OPERATOR_TOKEN).read_text() == "replaced"
    assert (original / OPERATOR_TOKEN).stat().st_mode & 0o777 == 0o600
    assert execute(original, "SELECT max(document) FROM customer_reports") == (b"2026-11",)
    for text in ("revoked: az2, az3.", "replaced: operator_token.", "removed: bob.", "ended: 2.", "as sent: 1."):
        assert text in said
    assert "are not sent again" in said
    assert "could not be kept" not in said


def test_without_a_former_state_nothing_is_sent_that_may_have_been(fivenines, archive, empty):
    said = fivenines(empty, "restore", archive).output
    assert facts(empty) == AS_IN_THE_BACKUP
    with engine(empty) as database:
        assert database.meta(UNKNOWN_UNTIL) == pytest.approx(time.time(), abs=60)
    for text in (
        "because there was no former state",
        "users remove",
        "subscribers remove",
        "1 statement was cancelled",
    ):
        assert text in said


def test_a_new_installation_that_was_started_once_has_removed_nobody(restore, empty):
    with engine(empty) as database:
        database.signing_key()
        database.apply(Commit(cursor=1, received_at=200.0), 200.0)
    gateway(empty).update_registry(lambda old: old.with_secret("az1", "new", 2.0))
    (empty / OPERATOR_TOKEN).parent.mkdir()
    (empty / OPERATOR_TOKEN).write_text("generated")
    unknown = restore(empty)
    assert unknown == dict.fromkeys(
        {"revoked_locations", *IN_DATABASE}, "nothing shows that the former state continues this backup"
    )
    assert facts(empty) == AS_IN_THE_BACKUP
    assert (empty / OPERATOR_TOKEN).read_text() != "generated"


@pytest.mark.parametrize(
    ("statement", "reason"),
    [
        ("UPDATE meta SET value = 99 WHERE key = 'received_at'", "nothing shows"),
        (f"PRAGMA user_version = {VERSION + 1}", "a newer fivenines"),
    ],
)
def test_a_state_that_is_older_than_the_backup_or_too_new_is_not_used(restore, original, statement, reason):
    execute(original, statement)
    unknown = restore(original)
    assert unknown.keys() == IN_DATABASE
    assert reason in unknown["removed_users"]
    assert facts(original) == ONLY_LOCATIONS


@pytest.mark.parametrize("content", [b"", b"no database" * 1000], ids=["empty", "garbage"])
def test_files_that_cannot_be_read_stop_no_restore(restore, original, content):
    (original / DATABASE).write_bytes(content)
    gateway(original).registry_file.write_bytes(content)
    assert restore(original).keys() == {"revoked_locations", *IN_DATABASE}
    assert facts(original) == AS_IN_THE_BACKUP


def test_a_damaged_list_of_locations_in_a_named_state_folder_stops_no_restore(fivenines, original, archive):
    gateway(original).registry_file.write_text("{")
    said = fivenines(original, "restore", archive, "--force", "--state-dir", ".fivenines").stderr
    assert "revoked locations since the backup could not be kept" in said


@pytest.mark.parametrize("content", [b"", bytes(40)], ids=["empty", "zeros"])
def test_a_damaged_secret_is_restored(restore, original, content):
    (original / OPERATOR_TOKEN).write_bytes(content)
    assert restore(original).keys() == {"replaced_secrets"}
    assert len(bytes.fromhex((original / OPERATOR_TOKEN).read_text())) == 20


@pytest.mark.parametrize(
    ("table", "subjects", "lost"),
    [
        ("incidents", set(), ()),
        ("users", {"removed_users"}, ("users",)),
        ("subscribers", {"unsubscriptions"}, ("subscribers",)),
        ("customer_reports", {"sent_statements"}, ("statements", "is_held")),
        ("meta", IN_DATABASE, ONLY_LOCATIONS),
        ("signing_keys", IN_DATABASE, ONLY_LOCATIONS),
    ],
)
def test_a_damaged_table_costs_only_what_it_knew(restore, original, table, subjects, lost):
    damage(original, table)
    damaged = (original / DATABASE).read_bytes()
    assert restore(original).keys() == subjects
    assert facts(original) == AS_BEFORE_THE_RESTORE | {key: ONLY_LOCATIONS[key] for key in lost}
    (set_aside,) = original.glob(".fivenines/before-restore-*/cfa/cfa.sqlite")
    assert set_aside.read_bytes() == damaged


def test_a_statement_that_cannot_be_read_is_left_out_and_holds_the_others_back(restore, original):
    execute(original, "UPDATE customer_reports SET body = x'7b' WHERE document = CAST('2026-11' AS BLOB)")
    assert restore(original).keys() == {"sent_statements"}
    assert facts(original) == AS_BEFORE_THE_RESTORE | {"statements": {"2026-10": "delivered"}, "is_held": True}


def test_rows_that_a_repair_has_lost_are_brought_back(restore, original):
    damage(original, "subscribers")
    engine(original).close()
    assert restore(original).keys() == IN_DATABASE - {"replaced_secrets"}
    assert facts(original) == ONLY_LOCATIONS | {"statements": {"2026-10": "delivered", "2026-11": "cancelled"}}


def test_what_a_killed_engine_left_in_its_log_is_kept(restore, original, tmp_path):
    with engine(original) as database:
        database.remove_user("ann")
        killed = shutil.copytree(original, tmp_path / "killed", ignore=shutil.ignore_patterns("*-shm"))
    assert restore(killed) == {}
    assert facts(killed) == AS_BEFORE_THE_RESTORE | {"users": []}


def test_a_second_restore_keeps_what_the_first_has_kept_or_held_back(restore, original, empty):
    for folder, expected in ((original, AS_BEFORE_THE_RESTORE), (empty, AS_IN_THE_BACKUP)):
        restore(folder)
        assert restore(folder) == {}
        assert facts(folder) == expected


def test_restoring_an_older_backup_first_removes_nobody_from_a_newer_one(fivenines, restore, original, tmp_path):
    with engine(original) as database:
        database.add_user("cleo", None, 2.0)
    fivenines(original, "backup", tmp_path / "newer.tar")
    restore(original)
    assert restore(original, tmp_path / "newer.tar").keys() == IN_DATABASE
    assert facts(original)["users"] == ["ann", "cleo"]


def test_the_file_of_a_revoked_token_is_not_created_again(fivenines, original, tmp_path):
    (original / "fivenines.yaml").write_text("gateway: {tokens_dir: locations}\n")
    (original / "locations").mkdir()
    secrets = {"az1": "a" * 32, "az2": "b" * 32}
    for name, secret in secrets.items():
        (original / "locations" / name).write_text(f"fn1.{secret}.{'p' * 43}")
    gateway(original).update_registry(lambda old: old.with_declared(secrets, 1.0))
    fivenines(original, "backup", tmp_path / "backup.tar")
    shutil.rmtree(original / "locations")
    gateway(original).update_registry(lambda old: old.without_declared(["az2"], 2.0))

    said = fivenines(original, "restore", tmp_path / "backup.tar", "--force").output

    assert [file.name for file in (original / "locations").iterdir()] == ["az1"]
    assert "locations/az2" not in said
