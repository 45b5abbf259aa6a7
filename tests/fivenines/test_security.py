"""The guarantees of ``docs/reference/security.md`` that span several components."""

import asyncio
import base64
import contextlib
import sqlite3
from pathlib import Path

import pytest

from cfa import process as cfa
from dashboards.config import ConsoleConfig
from dashboards.console import app as console
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable
from fivenines.config import Config
from fivenines.embedded import resolved
from fivenines_core.io.data_folder import data_folder
from tests.cfa.shell_world import running
from tests.fivenines.engine_requests import alarm_engine, ask
from tests.ports import free_port


async def test_closed_reading_works_for_commands_and_browsers(tmp_path: Path) -> None:
    """Without the token only readiness is answered; commands and the console send it, and a browser logs in."""
    token, ready = tmp_path / "token", asyncio.Event()
    token.write_text("s3cret\n")
    async with alarm_engine(tmp_path, read_token_file=token) as config:
        url, port = f"http://127.0.0.1:{config.port}", free_port()
        assert [(await ask(config.port, path))[0] for path in ("/v1/actions", "/metrics", "/ready")] == [401, 401, 503]
        assert await asyncio.to_thread(AlarmEngineClient.from_config(config).incidents) == []
        with pytest.raises(EngineUnreachable, match="read_token_file"):
            await asyncio.to_thread(AlarmEngineClient(url).incidents)
        async with running(
            console.run(ConsoleConfig(port=port, cfa=url, cfa_token_file=token, read_token_file=token), ready)
        ):
            await ready.wait()
            status, headers, _ = await ask(port, "/")
            assert (status, headers["WWW-Authenticate"].split()[0]) == (401, "Basic")
            login = {"Authorization": f"Basic {base64.b64encode(b'ann:s3cret').decode()}"}
            assert (await ask(port, "/api/incidents", headers=login))[::2] == (200, '{"incidents":[]}')
            assert (await ask(port, "/static/" + "x" * 400, headers=login))[0] == 404
            for accepted, coding in (("br, gzip;q=0.5", "gzip"), ("gzip;q=0, br", None)):
                headers = (await ask(port, "/live", headers=login | {"Accept-Encoding": accepted}))[1]
                assert headers.get("Content-Encoding") == coding


async def test_the_standby_is_closed_like_the_active_one(tmp_path: Path) -> None:
    """Its incidents need the read token, and its changes the pair's."""
    for name in ("read", "pair"):
        (tmp_path / name).write_text(name)
    pair = {"name": "a", "peer": f"http://127.0.0.1:{free_port()}", "token_file": tmp_path / "pair"}
    async with alarm_engine(tmp_path, read_token_file=tmp_path / "read", pair=pair) as config:
        found = [
            (await ask(config.port, path, headers={"Authorization": f"Bearer {token}"}))[0]
            for path in ("/v1/incidents", "/v1/changes?after=0")
            for token in ("read", "pair")
        ]
    assert found == [200, 401, 401, 200]


async def test_a_login_in_an_address_is_not_shown(tmp_path: Path) -> None:
    """Status, readiness and metrics name the collector without its password."""
    async with alarm_engine(tmp_path, login="ann:s3cret@") as config:
        for path in ("/v1/status", "/ready", "/metrics"):
            assert "s3cret" not in (await ask(config.port, path))[2]


async def test_actions_that_are_not_utf_8_are_the_senders_mistake(tmp_path: Path) -> None:
    """Each action answers 422 and names the encoding."""
    sent = {"data": '{"by": "Müller"}'.encode("latin-1"), "headers": {"Content-Type": "application/json"}}
    async with alarm_engine(tmp_path) as config:
        for path in ("silences", "maintenance", "incidents/x/note", "fire-drills"):
            status, _, text = await ask(config.port, f"/v1/{path}", "POST", **sent)
            assert (status, "UTF-8" in text) == (422, True)


async def test_a_second_alarm_engine_on_one_folder_is_refused(tmp_path: Path) -> None:
    """It would send every page again, so it does not start on another port either."""
    async with alarm_engine(tmp_path) as config:
        with pytest.raises(OSError, match="in use by another alarm engine"):
            await cfa.run(config.model_copy(update={"port": free_port()}))


def test_a_full_disk_is_named(tmp_path: Path) -> None:
    """SQLite's error becomes a sentence with the folder and the remedy."""
    with contextlib.closing(sqlite3.connect(tmp_path / "db")) as database:
        database.execute("PRAGMA max_page_count = 1")
        with pytest.raises(OSError, match=f"{tmp_path.name}.*free some space"), data_folder(tmp_path, "alarm engine"):
            database.execute("CREATE TABLE t (x)")


def test_the_resolved_configuration_is_private(tmp_path: Path) -> None:
    """Also where an older version left a file that everyone could read."""
    (tmp_path / resolved.RESOLVED).touch(0o644)
    resolved.save(tmp_path, Config(), Config())
    assert [file.stat().st_mode & 0o777 for file in tmp_path.iterdir()] == [0o600] * 3
