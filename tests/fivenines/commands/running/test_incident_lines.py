"""`up` polls its incidents rarely at rest, and at once after a change."""

import asyncio
import logging
from types import SimpleNamespace

import pytest

from cfa.delivery.committing import commit
from fivenines.commands.running import incident_lines
from fivenines.practice.simulated_store.loop import VirtualLoop

CHANGE_AT = 22.5
STOP_AT = 29.5
# The seconds at which polls are expected: six in a row after the start or a change, and otherwise every tenth.
AFTER_START = range(6)
AT_REST = (10, 20)
AFTER_CHANGE = range(23, 29)
EVERY_SECOND = list(range(30))


@pytest.mark.parametrize(
    ("services", "level", "expected"),
    [
        (["shop"], logging.INFO, [*AFTER_START, *AT_REST, *AFTER_CHANGE]),
        (["shop"], logging.WARNING, EVERY_SECOND),
        ([], logging.INFO, EVERY_SECOND),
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
        loop.call_later(CHANGE_AT, commit.logger.info, "opened")
        loop.call_later(STOP_AT, stop.set)
        reloader = SimpleNamespace(config=SimpleNamespace(is_demo=not services))
        await incident_lines.print_incident_changes(reloader, since=0, stop=stop, say=print)

    monkeypatch.setattr(incident_lines, "_poll", poll)
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(run())
    assert [round(at - polls[0]) for at in polls] == expected
