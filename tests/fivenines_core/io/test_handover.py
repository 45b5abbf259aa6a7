"""Waits and long work go on while a component restarts every half minute."""

import asyncio
import contextlib
import gc
import weakref

import pytest

from fivenines_core.io.handover import (
    KEPT_SECONDS,
    Handover,
    Timer,
    carry_over,
    delaying_reloads,
    outlive_reloads,
    rest_of,
    wait_for_lull,
)
from tests.reloads import reloading, run_for
from tests.virtual_time import run_virtually


class Runs:
    """Counts the runs that have carried it over."""

    def __init__(self, settings=None):
        self.count = 0
        carry_over(self, "count", settings=settings)
        self.count += 1


def test_a_timer_keeps_its_period():
    rounds = []

    async def component():
        began = asyncio.get_running_loop().time()
        timer = Timer("rounds", 100)
        while True:
            await timer.wait()
            rounds.append(asyncio.get_running_loop().time() - began)
            timer.restart()

    run_virtually(lambda: reloading(component, times=9))
    assert rounds == pytest.approx([10, 20])  # into the fourth run, and into the seventh


@pytest.mark.parametrize(
    ("settings", "pause_seconds", "crashes", "count"),
    [("old", 1, False, 2), ("new", 1, False, 1), ("old", KEPT_SECONDS + 1, False, 1), ("old", 1, True, 1)],
)
def test_values_pass_only_to_a_prompt_successor_with_the_same_settings(settings, pause_seconds, crashes, count):
    references, counts = [], []

    async def first():
        runs = Runs("old")
        references.append(weakref.ref(runs))
        if crashes:
            raise RuntimeError
        await asyncio.Event().wait()

    async def second():
        counts.append(Runs(settings).count)

    async def main():
        handover = Handover()
        with contextlib.suppress(RuntimeError):
            await run_for(30, handover, first)
        await asyncio.sleep(pause_seconds)
        await run_for(30, handover, second)
        gc.collect()
        assert references[0]() is None

    run_virtually(main)
    assert counts == [count]


@pytest.mark.parametrize(
    ("settings", "begun", "results"), [("aaaa", ["a"], ["a"]), ("abbb", ["a", "b"], ["b"]), ("abab", list("abab"), [])]
)
def test_long_work_is_done_once_unless_its_settings_change(settings, begun, results):
    each_run = iter(settings)
    started, received = [], []

    async def component():
        setting = next(each_run)

        async def work():
            started.append(setting)
            await asyncio.sleep(70)
            return setting

        if not received:
            received.append(await outlive_reloads("report", work, settings=setting))

    async def main():
        await reloading(component, times=4)
        assert asyncio.all_tasks() == {asyncio.current_task()}

    run_virtually(main)
    assert (started, received) == (begun, results)


def test_a_result_that_nobody_has_fetched_is_not_served_later():
    results = iter(["old", "new"])
    received = []

    async def work():
        await asyncio.sleep(40)
        return next(results)

    async def component():
        received.append(await outlive_reloads("report", work, settings=None))

    async def main():
        handover = Handover()
        await run_for(30, handover, component)
        await asyncio.sleep(3600)
        await run_for(60, handover, component)

    run_virtually(main)
    assert received == ["new"]


@pytest.mark.parametrize(("now", "rest"), [(100, 60), (130, 30), (500, 0), (0, 60)])
def test_the_rest_of_a_wait(now, rest):
    assert rest_of(60, since=100, now=now) == rest


@pytest.mark.parametrize(("exchanges", "expected"), [([], 0), ([(0, 4)], 4), ([(0, 4), (3, 4)], 7), ([(0, 60)], 10)])
def test_a_reload_waits_for_a_lull_but_not_for_ever(exchanges, expected):
    async def exchange(start, seconds):
        await asyncio.sleep(start)
        with contextlib.suppress(TimeoutError), delaying_reloads():
            await asyncio.sleep(seconds)
            raise TimeoutError

    async def reload():
        clock = asyncio.get_running_loop().time
        began = clock()
        await asyncio.sleep(0.01)
        await wait_for_lull(10)
        return clock() - began

    async def main():
        waited, *_ = await asyncio.gather(reload(), *(exchange(*each) for each in exchanges))
        assert waited == pytest.approx(expected, abs=0.1)

    run_virtually(main)
