"""A release's backup is restored over the state that the same release has left."""

import json
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest
from typer.testing import CliRunner

from fivenines.cli import app
from tests.promises.services_stack import BACKUP, unpack

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("fixture", "table", "subject", "expected"),
    [
        ("85ce5e7f-teams", "users", "removed_users", ["ann", "bob"]),
        ("86820ba9-tenants", "subscribers", "unsubscriptions", 1),
    ],
)
def test_those_who_have_left_stay_away(
    *, fixture: str, table: str, subject: str, expected: object, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    unpack(tmp_path, fixture)
    monkeypatch.chdir(tmp_path / "centre")
    with closing(sqlite3.connect("state/cfa/cfa.sqlite", isolation_level=None)) as database:
        database.execute(f"DELETE FROM {table}")
    output = CliRunner().invoke(app, ["restore", f"../{BACKUP}", "--force", "--json"], catch_exceptions=False)
    result = json.loads(output.stdout)
    assert result["kept"][subject] == expected
    assert not result[table]
    assert "sent_statements" not in result["kept"]["unknown"]
