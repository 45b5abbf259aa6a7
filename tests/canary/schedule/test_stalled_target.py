"""Every scheduled probe of a stalled target is run and reported, even when probes overlap."""

import asyncio
import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from canary.schedule.schedule import Schedule, Step
from tests.canary.running.fake_stack import free_ports, running
from tests.canary.world import FakeStore, collector_server, config, dns_server

STALL_SECONDS = 2.0


@pytest.fixture
def store() -> Iterator[subprocess.Popen[bytes]]:
    """A store that can be stopped."""
    root = Path(__file__).parents[3]
    process = subprocess.Popen(
        [sys.executable, "-m", "tests.canary.schedule.store_process"], stdout=subprocess.PIPE, cwd=root
    )
    try:
        yield process
    finally:
        process.kill()
        process.wait()
        assert process.stdout is not None
        process.stdout.close()


class IntendedProbes:
    """Counts the probes that schedules intend, until it is stopped."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.count, self.over = 0, False
        step = Schedule.step

        def counted(schedule: Schedule, now: float, ahead: float = 0.0) -> Step:
            if self.over:
                return Step((), ())
            found = step(schedule, now, ahead)
            self.count += len(found.ticks) + sum(missed.count for missed in found.missed)
            return found

        monkeypatch.setattr(Schedule, "step", counted)


@pytest.mark.slow
async def test_a_stalled_target_loses_no_intended_probe(
    store: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Stopped for two cadences: intended = observed, nothing unobserved, nothing failed, and the wait shows."""
    assert store.stdout is not None
    target = FakeStore()
    target.port = int(await asyncio.to_thread(store.stdout.readline))
    intentions = IntendedProbes(monkeypatch)
    async with dns_server() as dns, collector_server() as collector:
        operations = ("write", "strong_read")
        settings = config(
            dns,
            target,
            (collector.url,),
            free_ports(),
            operations=operations,
            deadline_seconds=5.0,
            cadence_seconds=1.0,
        )
        async with running(settings) as ready:
            await asyncio.wait_for(ready.wait(), 30)
            os.kill(store.pid, signal.SIGSTOP)
            try:
                await asyncio.sleep(STALL_SECONDS)
            finally:
                os.kill(store.pid, signal.SIGCONT)
            await asyncio.sleep(0.5)
            intentions.over = True
            observed = lambda: sum(sum(r.counts.values()) for r in collector.readings())  # noqa: E731
            await collector.until(lambda: observed() >= intentions.count)
            await asyncio.sleep(1.2)
        assert observed() == intentions.count
        assert not [lost for batch in collector.batches for lost in batch.unobserved]
        assert not [failure for reading in collector.readings() for failure in reading.failures]
        slow = sum(sum(reading.latency[9:]) for reading in collector.readings())
        cells = 2 * 2 * len(operations)
        assert slow >= cells  # each waited for more than half a second at least once
