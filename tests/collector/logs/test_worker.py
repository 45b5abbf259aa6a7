"""The child process that reads a log."""

import asyncio
import signal
from contextlib import AsyncExitStack
from functools import partial

import pytest

from collector.logs.files import LogFileError
from collector.logs.live_lines import FileLines
from collector.logs.worker import Worker
from tests.collector.logs.stored_log import BEGIN, LATE_SECONDS, append, lines, once

pytestmark = pytest.mark.slow


async def test_a_killed_worker_is_reported_and_the_next_goes_on_from_the_bookmarks(path, follow):
    log = follow(path)
    worker = Worker(lambda: partial(FileLines, log.config, log.bookmarks, (), LATE_SECONDS))
    async with AsyncExitStack() as stack:
        stack.push_async_callback(worker.close)
        append(path, lines("a"))
        log.store(await worker.call(FileLines.count, BEGIN))
        append(path, lines("b"))
        worker._child._running.process.kill()
        with pytest.raises(LogFileError, match="has ended"):
            await worker.call(FileLines.count, BEGIN)
        log.store(await worker.call(FileLines.count, BEGIN))
    assert log.good == once("a b")


async def test_a_fault_is_reported_without_the_text_that_caused_it(capfd):
    with pytest.raises(LogFileError, match="ValueError") as raised:
        await Worker(lambda: partial(str, "marker")).call(float)
    assert "marker" not in str(raised.value) + capfd.readouterr().err


async def test_a_worker_ends_when_its_collector_is_gone():
    worker = Worker(lambda: list)
    await worker.call(len)
    running = worker._child._running
    running.calls.close()
    # It ends by its input's end or by its own signal, whichever comes first.
    assert await asyncio.wait_for(running.process.wait(), 60) in (1, -signal.SIGTERM)
