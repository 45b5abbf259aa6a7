"""The alarm engine warns of a destination that it cannot use, and reports it until it is repaired."""

import asyncio
import subprocess
import sys
from types import SimpleNamespace

import pytest

from fivenines.config import parse
from fivenines.embedded import unusable_destinations
from fivenines_core.io.internal_problems import InternalProblemBoard
from tests.ports import free_port


async def test_a_missing_file_is_reported_until_it_is_there(tmp_path, monkeypatch):
    board, printed = InternalProblemBoard(), []
    monkeypatch.setattr(unusable_destinations, "INTERNAL_PROBLEMS", board)
    monkeypatch.setattr(unusable_destinations, "RECHECK_SECONDS", 0)
    config = parse(f"notify: {{slack: {tmp_path}/slack}}", "a.yaml")
    reloader = SimpleNamespace(config=config, announce=lambda text, **_: printed.append(text))
    async with unusable_destinations.announcing_unusable_destinations(reloader), asyncio.timeout(60):
        await asyncio.sleep(0)
        (trouble,) = board.reports()
        assert "a.yaml:1: notify.slack" in trouble.detail
        assert "cannot be read" in printed[0]
        (tmp_path / "slack").write_text("https://hooks.example/a")
        (task,) = (task for task in asyncio.all_tasks() if task.get_name() == unusable_destinations.COMPONENT)
        await task
        assert board.reports()[0].is_over


@pytest.mark.slow
def test_a_separate_engine_starts_and_opens_a_ticket(tmp_path):
    (tmp_path / "fivenines.yaml").write_text(f"""
        services: {{shop: "http://shop.test/"}}
        cfa: {{port: {free_port()}, collector: "http://127.0.0.1:{free_port()}"}}
        notify: {{slack: missing-file}}
    """)
    command = [sys.executable, "-m", "fivenines", "cfa", "run"]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as engine:
        try:
            first_ticket = next(line for line in engine.stderr if "opened: ticket" in line)
        finally:
            engine.kill()
    assert "cannot use a destination" in first_ticket
    assert "fivenines.yaml:4: notify.slack" in first_ticket
