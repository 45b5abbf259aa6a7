"""Run the store simulation for one seed: start a region, apply traffic and faults, recover, and check (shell)."""

import asyncio
import functools
import gc
import random
import time
import traceback
from dataclasses import dataclass

from fivenines.practice.checkers.history import History, Operation, OperationKind, OperationOutcome
from fivenines.practice.checkers.verdict import RunVerdict
from fivenines.practice.simulated_store.network import NetworkConditions
from fivenines.practice.simulated_store.runner import RunRecorder, run_recorded
from fivenines.practice.simulated_store.trace import Trace
from tests.simulation.checkers.consistency import check_history
from tests.simulation.store import convergence, deployment
from tests.simulation.store.clients import SLOTS, SimulatedClient, TrafficProfile
from tests.simulation.store.driven_world import DrivenWorld
from tests.simulation.store.faults import FaultExecutor
from tests.simulation.store.global_run import GlobalRun, mode_of
from tests.simulation.store.nemesis import FaultTargets, PlannedFault, plan_faults
from tests.simulation.store.region_options import TABLE, RegionOptions, build_config
from tests.simulation.store.regions import Mode
from tests.simulation.store.results import RunReport
from tests.simulation.store.workloads import choose_workloads

WARM_UP_SECONDS = 4.0
FAULTY_SECONDS = 42.0
RECOVERY_SECONDS = 18.0
UNDO_TIMEOUT_SECONDS = 60.0
"""Undoing the last fault takes moments; if it takes longer than this, something hangs."""
RUN_SECONDS = WARM_UP_SECONDS + FAULTY_SECONDS + RECOVERY_SECONDS


@dataclass(frozen=True, slots=True)
class RunOptions:
    """The parameters drawn from a seed before its run: region, network conditions, client traffic and faults."""

    region: RegionOptions
    network: NetworkConditions
    traffic: TrafficProfile
    faults: tuple[PlannedFault, ...]


def draw_options(seed: int) -> RunOptions:
    """Draw the options of a run."""
    rng = random.Random(f"{seed} options")
    size = RegionOptions(
        partitions=rng.choice([1, 1, 2]),
        quick=rng.random() < 0.5,
        archived=rng.random() < 0.35,
        scrub_seconds=rng.choice([6.0, 20.0]),
    )
    conditions = NetworkConditions(
        usual=(0.0003, rng.choice([0.001, 0.01, 0.05])),
        hiccup=(rng.choice([0.0, 0.0, 0.01]), rng.choice([0.3, 3.0])),
        doubled=rng.choice([0.0, 0.0, 0.1]),
    )
    kinds = [kind for kind in OperationKind if rng.random() < 0.7] or [OperationKind.PUT]
    weights = {kind: rng.choice([1.0, 3.0]) for kind in dict.fromkeys([OperationKind.PUT, OperationKind.READ, *kinds])}
    profile = TrafficProfile(
        clients=rng.randint(2, 5), keys=rng.randint(1, 4), gap_seconds=1.0, weights=tuple(weights.items())
    )
    nodes: dict[str, tuple[str, ...]] = {f"az{zone}": (f"az{zone}-node-1", f"az{zone}-node-2") for zone in (1, 2, 3)}
    ends_at = WARM_UP_SECONDS + FAULTY_SECONDS
    faults = plan_faults(rng, FaultTargets(nodes), begins_at=WARM_UP_SECONDS, ends_at=ends_at)
    return RunOptions(size, conditions, profile, faults)


def run(seed: int, *, keeps_trace: bool = False) -> RunReport:
    """Simulate one seed and return its report. Everything in it but ``cpu_seconds`` is deterministic."""
    _freeze_long_lived_objects()
    began = time.process_time()
    report = RunReport(seed)
    recorder = RunRecorder(Trace(keeps=keeps_trace), RunVerdict())
    try:
        mode = mode_of(seed)
        if mode:
            run_recorded(recorder, lambda: _run_multi_region(seed, mode, recorder, report))
        else:
            run_recorded(recorder, lambda: _run_single_region(seed, draw_options(seed), recorder, report))
    except Exception:  # noqa: BLE001 -- one seed that crashes must not stop the others
        recorder.verdict.record_violation("runs_to_its_end", recorder.now(), traceback.format_exc())
        report.broken = recorder.verdict.broken
        report.digest = recorder.trace.digest
        report.lines = recorder.trace.lines
    gc.collect()
    report.cpu_seconds = time.process_time() - began
    return report


@functools.cache
def _freeze_long_lived_objects() -> None:
    """Freeze the objects that live as long as the process, so that the collection after each run skips them."""
    gc.collect()
    gc.freeze()


async def _run_single_region(seed: int, chosen: RunOptions, recorder: RunRecorder, report: RunReport) -> None:
    loop = asyncio.get_running_loop()
    began = loop.time()
    faults_end_at = began + WARM_UP_SECONDS + FAULTY_SECONDS
    ends_at = began + RUN_SECONDS
    world = DrivenWorld(seed, recorder, build_config(chosen.region), archived=chosen.region.archived)
    world.network.conditions = chosen.network
    await world.start()
    workloads = choose_workloads(world)
    tasks = [asyncio.create_task(workload.run(ends_at)) for workload in workloads]
    history = History()
    clients = _create_clients(world, chosen.traffic, history)
    await asyncio.sleep(began + WARM_UP_SECONDS - loop.time())
    tasks += [asyncio.create_task(client.run(ends_at)) for client in clients]
    executor = FaultExecutor(world)
    executor.schedule(chosen.faults, began)
    while loop.time() < faults_end_at and not recorder.verdict.broken:
        await asyncio.sleep(min(1.0, faults_end_at - loop.time()))
    if not recorder.verdict.broken:
        async with asyncio.timeout(UNDO_TIMEOUT_SECONDS):
            await executor.wait_until_done()
        world.network.conditions = NetworkConditions()
        world.note("calm", "no more faults")
        await asyncio.gather(*tasks)
        for workload in workloads:
            await workload.check()
        await convergence.check_recovery(world, history, clients[0], keys=chosen.traffic.keys, calm_at=faults_end_at)
        await deployment.maybe_deploy(world, clients[0])
    check_history(history, SLOTS, recorder.verdict, loop.time())
    report.elections = world.checkers.agreement.elections
    report.faults.update(fault.kind.value for fault in chosen.faults)
    _fill_report(report, recorder, history, began)
    world.close()


async def _run_multi_region(seed: int, mode: Mode, recorder: RunRecorder, report: RunReport) -> None:
    began = recorder.now()
    global_run = GlobalRun(seed, mode, recorder)
    history = await global_run.run(report)
    _fill_report(report, recorder, history, began)
    global_run.regions.close()


def _fill_report(report: RunReport, recorder: RunRecorder, history: History, began: float) -> None:
    report.broken = recorder.verdict.broken
    report.seconds = recorder.now() - began
    report.operations.update(_outcome(operation) for operation in history.operations)
    report.events = recorder.trace.counts
    # Take the digest now: the loop's shutdown cancels tasks in a nondeterministic order.
    report.digest, report.lines = recorder.trace.digest, list(recorder.trace.lines)


def _create_clients(world: DrivenWorld, profile: TrafficProfile, history: History) -> list[SimulatedClient]:
    """Create the clients. A client prefers the first zone of its list, so the list is rotated to spread them out."""
    return [
        SimulatedClient(
            f"c{number}",
            region=world,
            zones=(*world.config.zones[number % 3 :], *world.config.zones[: number % 3]),
            table=TABLE,
            profile=profile,
            history=history,
            rng=world.rng_for(f"client {number}"),
            trace=world.trace,
        )
        for number in range(profile.clients)
    ]


def _outcome(operation: Operation) -> str:
    """Return the outcome's name for the report, which counts a failed condition as a success."""
    return (OperationOutcome.OK if operation.outcome is OperationOutcome.CONDITION_FALSE else operation.outcome).value
