"""Run several simulated drills in parallel, in a pool of worker processes (shell)."""

import gc
import multiprocessing
import os
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass

from fivenines.config import Config
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.simulated_stack.drill import SimulatedDrillResult, simulate_drill


@dataclass(frozen=True, slots=True)
class DrillJob:
    """A scenario and the seed to run it with."""

    scenario: Scenario
    seed: int


def run(
    jobs: Sequence[DrillJob], config: Config, *, processes: int | None = None
) -> Iterator[tuple[DrillJob, SimulatedDrillResult]]:
    """Run the drills in parallel and yield the results in order. By default, there is one process per core."""
    workers = min(processes or os.cpu_count() or 1, len(jobs))
    pool = ProcessPoolExecutor(workers, multiprocessing.get_context("spawn"), _init_worker)
    try:
        futures = [pool.submit(_run_job, job, config) for job in jobs]
        for job, future in zip(jobs, futures, strict=True):
            yield job, future.result()
    finally:
        pool.shutdown(wait=True, cancel_futures=True)


def _init_worker() -> None:
    """Freeze the objects that live as long as the process, so that the collection after each drill skips them."""
    gc.collect()
    gc.freeze()


def _run_job(job: DrillJob, config: Config) -> SimulatedDrillResult:
    return simulate_drill(job.scenario, config, seed=job.seed, progress=lambda _line: None)
