"""The console in front of a real alarm engine: who may write, and what a standby shows."""

import asyncio
import base64
import contextlib
import json
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from dashboards.config import ConsoleConfig
from dashboards.console.app import run
from tests.cfa.shell_world import running
from tests.fivenines.engine_requests import alarm_engine, ask
from tests.ports import free_port

SILENCE = {"by": "ops", "scope": {"zone": "az1"}, "duration": "1h"}


@contextlib.asynccontextmanager
async def console(engine_port: int, **settings: Any) -> AsyncIterator[int]:
    config, ready = ConsoleConfig(port=free_port(), cfa=f"http://127.0.0.1:{engine_port}", **settings), asyncio.Event()
    async with running(run(config, ready)):
        await ready.wait()
        yield config.port


async def test_only_the_operators_token_writes(tmp_path: Path) -> None:
    """Neither a login, nor the read token, nor the console's own token, nor another site does."""
    write, read = tmp_path / "write", tmp_path / "read"
    write.write_text("sécret", encoding="utf-8")
    read.write_text("reader")
    tries = (
        ({}, 401),
        ({"Authorization": "Bearer reader"}, 401),
        ({"Authorization": f"Basic {base64.b64encode('ops:sécret'.encode()).decode()}"}, 401),
        ({"Authorization": "Bearer sécret", "Sec-Fetch-Site": "cross-site"}, 403),
        ({"Authorization": "Bearer sécret", "Sec-Fetch-Site": "same-origin"}, 201),
    )
    async with (
        alarm_engine(tmp_path, operator_token_file=write) as engine,
        console(engine.port, cfa_token_file=write, read_token_file=read) as port,
        asyncio.timeout(60),
    ):
        for headers, status in tries:
            while (answer := await ask(port, "/api/silences", "POST", json=SILENCE, headers=headers))[0] == 503:
                await asyncio.sleep(0.5)  # the alarm engine has just started
            assert answer[0] == status, headers
        assert len(json.loads((await ask(engine.port, "/v1/actions"))[2])["actions"]) == 1


async def test_the_console_does_not_lend_its_place_on_the_machine(tmp_path: Path) -> None:
    """An alarm engine without a token trusts local programs, but not what the console passes on."""
    async with alarm_engine(tmp_path) as engine, console(engine.port) as port:
        status, _, text = await ask(port, "/api/silences", "POST", json=SILENCE, headers={"Authorization": "Bearer x"})
    assert status == 403
    assert "set cfa.operator_token_file" in text


@pytest.mark.slow
async def test_a_standby_is_named_and_links_to_the_other_console(tmp_path: Path) -> None:
    """The link leads to the same page there."""
    (tmp_path / "pair").write_text("pair")
    pair = {"name": "b", "peer": f"http://127.0.0.1:{free_port()}", "token_file": tmp_path / "pair"}
    async with (
        alarm_engine(tmp_path, pair=pair, console_url="http://b.test:8080") as engine,
        console(engine.port) as port,
    ):
        for path in ("/", "/incidents/i-1", "/scopes"):
            page = (await ask(port, path))[2]
            assert "Alarm engine b stands by" in page
            assert f'href="http://127.0.0.1:8080{path}"' in page
