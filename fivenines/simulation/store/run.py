"""Run the store simulation for one seed: start a region, apply traffic and faults, recover, and check (shell)."""

import asyncio
import functools
import gc
import random
import time
import traceback
from dataclasses import dataclass

from fivenines.simulation.checkers.answers import judge
from fivenines.simulation.checkers.history import History, Kind, Operation, Outcome
from fivenines.simulation.checkers.verdict import Verdict
from fivenines.simulation.store import convergence, deployment
from fivenines.simulation.store.clients import SLOTS, Client, Habits
from fivenines.simulation.store.faults import Striker
from fivenines.simulation.store.global_run import GlobalRun, mode_of
from fivenines.simulation.store.nemesis import Ground, Strike, plan
from fivenines.simulation.store.network import Weather
from fivenines.simulation.store.regions import Mode
from fivenines.simulation.store.stage import Stage, act
from fivenines.simulation.store.tally import Report
from fivenines.simulation.store.trace import Trace
from fivenines.simulation.store.workloads import workloads_of
from fivenines.simulation.store.world import TABLE, Size, World

WARM_UP_SECONDS = 4.0
FAULTY_SECONDS = 42.0
CALM_SECONDS = 18.0
LONGEST_RELIEF_SECONDS = 60.0
"""Undoing the last fault takes moments; if it takes longer than this, something hangs."""
RUN_SECONDS = WARM_UP_SECONDS + FAULTY_SECONDS + CALM_SECONDS


@dataclass(frozen=True, slots=True)
class Options:
    """The parameters drawn from a seed before its run: region, network conditions, client traffic and faults."""

    size: Size
    weather: Weather
    habits: Habits
    strikes: tuple[Strike, ...]


def options(seed: int) -> Options:
    """Draw the options of a run."""
    rng = random.Random(f"{seed} options")
    size = Size(
        partitions=rng.choice([1, 1, 2]),
        quick=rng.random() < 0.5,
        archived=rng.random() < 0.35,
        scrub_seconds=rng.choice([6.0, 20.0]),
    )
    conditions = Weather(
        usual=(0.0003, rng.choice([0.001, 0.01, 0.05])),
        hiccup=(rng.choice([0.0, 0.0, 0.01]), rng.choice([0.3, 3.0])),
        doubled=rng.choice([0.0, 0.0, 0.1]),
    )
    kinds = [kind for kind in Kind if rng.random() < 0.7] or [Kind.PUT]
    weights = {kind: rng.choice([1.0, 3.0]) for kind in dict.fromkeys([Kind.PUT, Kind.READ, *kinds])}
    profile = Habits(clients=rng.randint(2, 5), keys=rng.randint(1, 4), gap_seconds=1.0, weights=tuple(weights.items()))
    nodes: dict[str, tuple[str, ...]] = {f"az{zone}": (f"az{zone}-node-1", f"az{zone}-node-2") for zone in (1, 2, 3)}
    ends_at = WARM_UP_SECONDS + FAULTY_SECONDS
    faults = plan(rng, Ground(nodes), begins_at=WARM_UP_SECONDS, ends_at=ends_at)
    return Options(size, conditions, profile, faults)


def run(seed: int, *, keeps_trace: bool = False) -> Report:
    """Simulate one seed and return its report. Everything in it but ``cpu_seconds`` is deterministic."""
    _set_aside_what_stays()
    began = time.process_time()
    report = Report(seed)
    stage = Stage(Trace(keeps=keeps_trace), Verdict())
    try:
        mode = mode_of(seed)
        act(
            stage,
            lambda: _live_globally(seed, mode, stage, report) if mode else _live(seed, options(seed), stage, report),
        )
    except Exception:  # noqa: BLE001 -- one seed that crashes must not stop the others
        stage.verdict.breaks("runs_to_its_end", stage.now(), traceback.format_exc())
        report.broken, report.digest, report.lines = stage.verdict.broken, stage.trace.digest, stage.trace.lines
    gc.collect()
    report.cpu_seconds = time.process_time() - began
    return report


@functools.cache
def _set_aside_what_stays() -> None:
    """Freeze the objects that live as long as the process, so that the collection after each run skips them."""
    gc.collect()
    gc.freeze()


async def _live(seed: int, chosen: Options, stage: Stage, report: Report) -> None:
    loop = asyncio.get_running_loop()
    began = loop.time()
    calm_at, ends_at = began + WARM_UP_SECONDS + FAULTY_SECONDS, began + RUN_SECONDS
    world = World(seed, chosen.size, stage)
    world.network.weather = chosen.weather
    await world.start()
    workloads = workloads_of(world)
    tasks = [asyncio.create_task(workload.run(ends_at)) for workload in workloads]
    history = History()
    clients = _clients(world, chosen.habits, history)
    await asyncio.sleep(began + WARM_UP_SECONDS - loop.time())
    tasks += [asyncio.create_task(client.run(ends_at)) for client in clients]
    executor = Striker(world)
    executor.schedule(chosen.strikes, began)
    while loop.time() < calm_at and not stage.verdict.broken:
        await asyncio.sleep(min(1.0, calm_at - loop.time()))
    if not stage.verdict.broken:
        async with asyncio.timeout(LONGEST_RELIEF_SECONDS):
            await executor.over()
        world.network.weather = Weather()
        world.note("calm", "no more faults")
        await asyncio.gather(*tasks)
        for workload in workloads:
            await workload.judge()
        await convergence.judge(world, history, clients[0], keys=chosen.habits.keys, calm_at=calm_at)
        await deployment.roll(world, clients[0])
    judge(history, SLOTS, stage.verdict, loop.time())
    report.elections = world.watch.agreement.elections
    report.strikes.update(strike.trouble.value for strike in chosen.strikes)
    _conclude(report, stage, history, began)
    world.close()


async def _live_globally(seed: int, mode: Mode, stage: Stage, report: Report) -> None:
    began, global_run = stage.now(), GlobalRun(seed, mode, stage)
    _conclude(report, stage, await global_run.live(report), began)
    global_run.regions.close()


def _conclude(report: Report, stage: Stage, history: History, began: float) -> None:
    report.broken = stage.verdict.broken
    report.seconds = stage.now() - began
    report.operations.update(_outcome(operation) for operation in history.operations)
    report.events = stage.trace.counts
    # Take the digest now: the loop's shutdown cancels tasks in a nondeterministic order.
    report.digest, report.lines = stage.trace.digest, list(stage.trace.lines)


def _clients(world: World, habits: Habits, history: History) -> list[Client]:
    return [
        Client(
            f"c{number}",
            region=world,
            zones=(*world.config.zones[number % 3 :], *world.config.zones[: number % 3]),
            table=TABLE,
            habits=habits,
            history=history,
            draw=world.draw(f"client {number}"),
            trace=world.trace,
        )
        for number in range(habits.clients)
    ]


def _outcome(operation: Operation) -> str:
    return (Outcome.OK if operation.outcome is Outcome.CONDITION_FALSE else operation.outcome).value
