"""`up` polls its incidents rarely at rest, and at once after a change."""

import asyncio
import logging
from types import SimpleNamespace

import pytest

from cfa.delivery import commit
from fivenines.commands.running import incident_lines
from fivenines.practice.simulated_store.loop import VirtualLoop


@pytest.mark.parametrize(
    ("services", "level", "expected"),
    [
        (["shop"], logging.INFO, [*range(6), 10, 20, *range(23, 29)]),
        (["shop"], logging.WARNING, [*range(30)]),
        ([], logging.INFO, [*range(30)]),
    ],
    ids=["own services", "changes are not logged", "demo"],
)
def test_polls_are_skipped_only_while_a_change_would_be_noticed(monkeypatch, caplog, services, level, expected):
    caplog.set_level(level, commit.logger.name)
    polls = []

    async def poll(*_):
        polls.append(asyncio.get_running_loop().time())

    async def run():
        loop, stop = asyncio.get_running_loop(), asyncio.Event()
        loop.call_later(22.5, commit.logger.info, "opened")
        loop.call_later(29.5, stop.set)
        await incident_lines.print_incident_changes(
            SimpleNamespace(config=SimpleNamespace(services=services)), 0, stop, print
        )

    monkeypatch.setattr(incident_lines, "_poll", poll)
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(run())
    assert [round(at - polls[0]) for at in polls] == expected
