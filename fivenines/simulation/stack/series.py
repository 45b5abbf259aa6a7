"""Run several simulated drills in parallel, in a pool of worker processes (shell)."""

import gc
import multiprocessing
import os
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass

from fivenines.config import Config
from fivenines.drills.scenario import Scenario
from fivenines.simulation.stack.drill import Lived, live


@dataclass(frozen=True, slots=True)
class Wanted:
    """A scenario and the seed to run it with."""

    scenario: Scenario
    seed: int


def run(wanted: Sequence[Wanted], config: Config, *, processes: int | None = None) -> Iterator[tuple[Wanted, Lived]]:
    """Run the drills in parallel and yield the results in order. By default, there is one process per core."""
    workers = min(processes or os.cpu_count() or 1, len(wanted))
    pool = ProcessPoolExecutor(workers, multiprocessing.get_context("spawn"), _begin)
    try:
        futures = [pool.submit(_live, job, config) for job in wanted]
        for job, future in zip(wanted, futures, strict=True):
            yield job, future.result()
    finally:
        pool.shutdown(wait=True, cancel_futures=True)


def _begin() -> None:
    """Freeze the objects that live as long as the process, so that the collection after each drill skips them."""
    gc.collect()
    gc.freeze()


def _live(one: Wanted, config: Config) -> Lived:
    return live(one.scenario, config, seed=one.seed, progress=lambda _line: None)
