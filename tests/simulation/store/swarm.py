"""Run many simulation seeds in parallel, each twice and in different processes, to check determinism (shell)."""

import multiprocessing
from collections.abc import Iterator
from concurrent.futures import FIRST_COMPLETED, ProcessPoolExecutor, wait
from itertools import chain, zip_longest

from tests.simulation.store.mutations import apply_mutation
from tests.simulation.store.results import RunReport
from tests.simulation.store.run import run

BATCH_SEEDS = 4


def run_seeds(
    seeds: range, *, mutation: str | None = None, processes: int = 2, repeats: bool = True
) -> Iterator[RunReport]:
    """Yield each seed's report as it finishes, twice per seed if ``repeats`` is set.

    With two or more processes, the two runs of a seed use different ones. Each process has its own string hash seed, so
    any dependence on set order shows up as two different histories.
    """
    if processes <= 1:
        for seed in chain.from_iterable([seed, seed] if repeats else [seed] for seed in seeds):
            yield from _run_batch([seed], mutation)
        return
    seeds_by_worker = [_seeds_for_worker(seeds, worker, processes, repeats=repeats) for worker in range(processes)]
    context = multiprocessing.get_context("spawn")
    pools = [ProcessPoolExecutor(1, mp_context=context) for _ in seeds_by_worker]
    try:
        waiting = {
            pool.submit(_run_batch, batch, mutation)
            for turn in zip_longest(*(_batches(worker_seeds) for worker_seeds in seeds_by_worker))
            for pool, batch in zip(pools, turn, strict=True)
            if batch
        }
        while waiting:
            done, waiting = wait(waiting, return_when=FIRST_COMPLETED)
            for future in done:
                yield from future.result()
    finally:
        for pool in pools:
            pool.shutdown(wait=False, cancel_futures=True)


def _seeds_for_worker(seeds: range, worker: int, processes: int, *, repeats: bool) -> list[int]:
    """Return the seeds that one process runs: its own, and then its neighbour's if runs are repeated."""
    own = list(seeds[worker::processes])
    return [*own, *seeds[(worker + 1) % processes :: processes]] if repeats else own


def _batches(seeds: list[int]) -> list[list[int]]:
    return [seeds[i : i + BATCH_SEEDS] for i in range(0, len(seeds), BATCH_SEEDS)]


def _run_batch(seeds: list[int], mutation: str | None) -> list[RunReport]:
    with apply_mutation(mutation):
        return [run(seed) for seed in seeds]
