"""Probes are prepared in batches and started one by one: once each, in order, never early."""

import asyncio
import sys
from time import monotonic, sleep

import pytest

from canary.schedule.burst_limit import BurstLimit
from canary.schedule.open_loop import AHEAD_SECONDS, OpenLoop
from canary.schedule.plan import Cell
from canary.schedule.schedule import Missed, Schedule, Tick
from fivenines_core.wire.categories import Connection, OperationClass
from tests.virtual_time import run_virtually

CELLS = tuple(Cell(index, "e", OperationClass.WRITE, Connection.POOLED) for index in range(40))


def schedule(cadence: float) -> Schedule:
    phases = [index / len(CELLS) for index in range(len(CELLS))]
    return Schedule(CELLS, phases, cadence_seconds=cadence, max_lateness_seconds=5.0, origin=0.0, start=monotonic())


def test_each_probe_starts_once_in_order_and_never_early(monkeypatch) -> None:
    """Although it was ready before."""
    for module in (__name__, "canary.schedule.open_loop"):
        monkeypatch.setattr(sys.modules[module], "monotonic", lambda: asyncio.get_running_loop().time())
    run_virtually(assert_probes_start_in_order)


async def assert_probes_start_in_order() -> None:
    ready: dict[Tick, float] = {}
    started: dict[Tick, float] = {}
    missed: list[Missed] = []

    def prepare(tick: Tick) -> Tick:
        ready[tick] = monotonic()
        return tick

    def start(tick: Tick) -> None:
        assert tick not in started
        started[tick] = monotonic()

    loop = OpenLoop([schedule(0.1), schedule(0.17)], prepare=prepare, start=start, missed=missed.append)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(loop.run(), 0.5)
    assert len(started) > 100
    assert missed == []
    assert all(at >= tick.intended for tick, at in started.items())
    assert [tick.intended for tick in started] == sorted(tick.intended for tick in started)
    assert all(at >= tick.intended - AHEAD_SECONDS - 0.001 for tick, at in ready.items())
    assert any(at < tick.intended for tick, at in ready.items())


async def test_an_exception_in_the_loop_reaches_its_caller() -> None:
    """Otherwise probing would stop unnoticed."""

    def prepare(_tick: Tick) -> None:
        raise ZeroDivisionError

    loop = OpenLoop([schedule(0.1)], prepare=prepare, start=lambda _: None, missed=lambda _: None)
    with pytest.raises(ZeroDivisionError):
        await asyncio.wait_for(loop.run(), 5)


async def test_nothing_starts_once_the_loop_is_cancelled() -> None:
    """Not even what was due in the same moment: nobody would wait for it any more."""
    started: list[Tick] = []
    loop = OpenLoop([schedule(0.1)], prepare=lambda tick: tick, start=started.append, missed=lambda _: None)
    running = asyncio.create_task(loop.run())
    await asyncio.sleep(0)
    running.get_loop().call_later(0, running.cancel)
    before = len(started)
    sleep(0.05)  # noqa: ASYNC251 - the cancellation and the next turn are due together now
    with pytest.raises(asyncio.CancelledError):
        await running
    assert len(started) == before


async def test_a_loop_that_is_behind_starts_only_the_newest_probes(monkeypatch: pytest.MonkeyPatch) -> None:
    """The others are reported as missed."""
    monkeypatch.setattr("canary.schedule.burst_limit.MAX_BURST", 5)
    started: list[Tick] = []
    missed: list[Missed] = []
    phases = [index / len(CELLS) for index in range(len(CELLS))]
    behind = Schedule(CELLS, phases, cadence_seconds=600, max_lateness_seconds=600, origin=0.0, start=monotonic() - 300)
    loop = OpenLoop(
        [behind], prepare=lambda tick: tick, start=started.append, missed=missed.append, burst_limit=BurstLimit()
    )
    running = asyncio.create_task(loop.run())
    await asyncio.sleep(0)
    running.cancel()
    await asyncio.wait([running])
    assert 4 <= len(started) <= 5  # the newest may not be due yet
    assert len(missed) >= 15
    assert max(each.intended for each in missed) < started[0].intended


def test_the_burst_halves_while_a_loop_stays_behind_and_then_recovers() -> None:
    limit = BurstLimit()
    assert limit.admit(1000, 0.1, 100.0) == 1000
    assert [limit.admit(1000, 0.5, 100.0) for _ in range(6)] == [128, 64, 32, 16, 8, 8]
    assert limit.admit(3, 0.5, 100.0) == 3
    assert limit.admit(1000, 0.5, 120.0) == 128
