"""Play many seeds, in several processes."""

import gc
import multiprocessing
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from typing import NamedTuple

from tests.worlds.generate import generate
from tests.worlds.healthy_twins import changed_downtime, flapping_world
from tests.worlds.oracle import Violation, judge
from tests.worlds.play import play
from tests.worlds.stories import Judge, shrink, tell
from tests.worlds.teams import world_of_teams
from tests.worlds.twins import differences, reloaded_world
from tests.worlds.world import World


class Trial(NamedTuple):
    """How a seed becomes a world, how its record is judged, and the option that asks for both."""

    generate: Callable[[int], World]
    judge: Judge
    option: str = ""


PROMISES, TWINS = Trial(generate, judge), Trial(reloaded_world, differences, " --twins")
HEALTHY_TWINS = Trial(flapping_world, changed_downtime, " --healthy-twins")
TEAMS = Trial(world_of_teams, judge, " --teams")
TRIALS = {"promises": PROMISES, "twins": TWINS, "healthy-twins": HEALTHY_TWINS, "teams": TEAMS}


def search(
    seeds: range, trial: Trial = PROMISES, *, jobs: int = 1, seconds: float = float("inf")
) -> Iterator[tuple[int, list[Violation]]]:
    """Yield each seed with the promises that it breaks. No seed starts after ``seconds``."""
    try_seed = partial(_try_seed, trial=trial, deadline=time.time() + seconds)
    if jobs == 1:
        yield from filter(None, map(try_seed, seeds))
        return
    pool = ProcessPoolExecutor(jobs, multiprocessing.get_context("spawn"), _prepare_worker)
    try:
        yield from filter(None, pool.map(try_seed, seeds))
    finally:
        pool.shutdown(cancel_futures=True)


def _prepare_worker() -> None:
    """Spare the garbage collector the modules, which stay to the end."""
    gc.freeze()
    gc.set_threshold(20_000)


def _try_seed(seed: int, trial: Trial, deadline: float) -> tuple[int, list[Violation]] | None:
    return (seed, trial.judge(play(trial.generate(seed)))) if time.time() < deadline else None


def story(seed: int, violation: Violation, trial: Trial = PROMISES) -> str:
    """Return the story of the smallest world found in which a seed's violation recurs."""
    record, violation = shrink(trial.generate(seed), violation, trial.judge)
    command = f"python -m tests.worlds{trial.option} --seed {seed}"
    return f"Seed {seed} breaks {violation.rule} ({command}):\n{tell(record, [violation])}"
