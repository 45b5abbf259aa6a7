"""`up` warns of a destination that it cannot use, and reports it until it is repaired."""

import asyncio
from types import SimpleNamespace

from fivenines.config import parse
from fivenines.embedded import unusable_destinations
from fivenines_core.io.troubles import TroubleBoard


async def test_a_missing_file_is_reported_until_it_is_there(tmp_path, monkeypatch):
    board, printed = TroubleBoard(), []
    monkeypatch.setattr(unusable_destinations, "TROUBLES", board)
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
