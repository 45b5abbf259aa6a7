"""Logs stay small, private and quiet, and a component that fails is restarted."""

import asyncio
import contextlib
import logging
import os
from types import SimpleNamespace

import pytest

from fivenines.embedded.component_specs import ComponentSpec
from fivenines.embedded.component_tasks import ComponentTasks
from fivenines.embedded.logs import MAX_REPEATS, REPEAT_SECONDS, LogFile, RepeatLimit
from fivenines.practice.demo.supervisor import Supervisor
from fivenines_core.io import restarts
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS


def line(text, at=0.0):
    return logging.makeLogRecord({"msg": text, "levelno": logging.ERROR, "created": at})


def test_a_repeated_line_is_counted_instead_of_logged():
    limit = RepeatLimit()
    assert sum(limit.filter(line("again", at)) for at in range(100)) == MAX_REPEATS
    assert limit.filter(line("another", 100))
    assert limit.filter(later := line("again", REPEAT_SECONDS))
    assert str(100 - MAX_REPEATS) in later.getMessage()


def test_the_log_rotates_and_only_its_owner_can_read_it(tmp_path):
    (tmp_path / "a.log").touch(0o644)
    log = LogFile(tmp_path / "a.log", max_bytes=100)
    for number in range(100):
        log.handle(line(f"line {number}"))
    assert log.writer.wait_until_idle(60)
    files = {path.name: (path.stat().st_mode & 0o777, path.stat().st_size <= 100) for path in tmp_path.iterdir()}
    assert files == {"a.log": (0o600, True), "a.log.1": (0o600, True)}


@pytest.mark.skipif(not os.access("/dev/full", os.W_OK), reason="needs /dev/full")
def test_a_full_disk_gives_one_line_and_the_log_goes_on_afterwards(tmp_path, capsys):
    log = LogFile(tmp_path / "a.log")

    def write(text):
        log.handle(line(text))
        assert log.writer.wait_until_idle(60)

    write("before")
    real, full = os.dup(log._descriptor), os.open("/dev/full", os.O_WRONLY)
    os.dup2(full, log._descriptor)
    for _ in range(10):
        write("lost")
    os.dup2(real, log._descriptor)
    write("after")
    os.close(real)
    os.close(full)
    assert len(capsys.readouterr().err.splitlines()) == 1
    assert (tmp_path / "a.log").read_text() == "before\nfivenines: 10 lines of output were lost here\nafter\n"


def test_a_log_that_blocks_holds_up_nobody(tmp_path):
    os.mkfifo(tmp_path / "a.log")
    log = LogFile(tmp_path / "a.log")
    log.handle(line("waits"))
    assert not log.writer.wait_until_idle(0)
    with (tmp_path / "a.log").open() as reader:
        assert reader.readline() == "waits\n"


def test_a_child_process_gets_somewhere_to_write_when_its_log_cannot_be_made(tmp_path, caplog):
    (tmp_path / "logs").touch()
    supervisor = Supervisor((ComponentSpec("cfa", "cfa", None, "", 0),), tmp_path / "a.yaml", tmp_path / "logs")
    with supervisor._open_log("cfa") as log:
        assert os.write(log, b"line") == 4
    asyncio.run(supervisor.stop())
    assert "cfa runs without a log" in caplog.text


class Flaky(ComponentTasks):
    """One component, which fails in a task group each time that it gets an error."""

    restarts_components = True

    def __init__(self):
        super().__init__()
        self.errors, self.starts = asyncio.Queue(), asyncio.Queue()

    def resolve(self, config):
        """Change nothing."""
        return config

    def components(self, _config):
        """Return the one component."""
        return (ComponentSpec("collector", "collector", None, "", 0),)

    async def run(self, _component, _config, ready, _live):
        """Become ready unless an error waits, and fail with the next error."""

        async def fail():
            raise await self.errors.get()

        if self.errors.empty():
            ready.set()
            self.starts.put_nowait(None)
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())


RELOADER = SimpleNamespace(config=None, serving=contextlib.nullcontext)


async def test_a_component_that_dies_is_restarted_and_reported(monkeypatch):
    monkeypatch.setattr(restarts, "BACKOFF_SECONDS", (0.0,))
    components = Flaky()
    async with components.running(RELOADER):
        for _ in range(3):
            await components.starts.get()
            components.errors.put_nowait(KeyError("bug"))
        await components.starts.get()
    assert [(r.kind, r.component, r.detail) for r in INTERNAL_PROBLEMS.reports()] == [
        ("component_failed", "collector", "KeyError: 'bug'")
    ]


async def test_a_component_that_cannot_start_ends_the_process():
    components = Flaky()
    components.errors.put_nowait(OSError("address in use"))
    with pytest.raises(ExceptionGroup):
        async with components.running(RELOADER):
            pytest.fail("started")
