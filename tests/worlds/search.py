"""Play the worlds of many seeds, and the saved ones."""

import gc
import multiprocessing
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from typing import NamedTuple

from tests.worlds.missing.generate import world_with_missing_successes
from tests.worlds.missing.oracle import judge_missing
from tests.worlds.ordinary.generate import ordinary_world
from tests.worlds.ordinary.oracle import judge_ordinary
from tests.worlds.playing.play import play
from tests.worlds.plots.generate import generate
from tests.worlds.plots.shared_incidents import world_with_shared_incident
from tests.worlds.plots.teams import world_of_teams
from tests.worlds.rules.oracle import judge
from tests.worlds.rules.truth import Violation
from tests.worlds.scripts.generate import long_scripted_world, scripted_world
from tests.worlds.scripts.oracle import judge_script
from tests.worlds.slow.generate import slow_world
from tests.worlds.slow.oracle import judge_slow
from tests.worlds.stories import Judge, shrink, tell
from tests.worlds.traffic.generate import world_with_traffic
from tests.worlds.traffic.oracle import judge_traffic
from tests.worlds.traffic.twins import differences_by_source
from tests.worlds.twins.earlier_faults import hidden_by_earlier_fault, world_with_two_faults
from tests.worlds.twins.healthy_checks import changed_downtime, flapping_world
from tests.worlds.twins.reloads import differences, reloaded_world
from tests.worlds.world import World
from tests.worlds.writers.generate import world_with_writers
from tests.worlds.writers.oracle import judge_writers


class Trial(NamedTuple):
    """How a seed becomes a world, and how its record is judged. ``name`` stands for both in options and files."""

    name: str
    generate: Callable[[int], World]
    judge: Judge


PROMISES = Trial("promises", generate, judge)
TEAMS = Trial("teams", world_of_teams, judge)
SHARED = Trial("shared", world_with_shared_incident, judge)
TWINS = Trial("twins", reloaded_world, differences)
HEALTHY_TWINS = Trial("healthy-twins", flapping_world, changed_downtime)
TRAFFIC = Trial("traffic", world_with_traffic, judge_traffic)
TRAFFIC_TWINS = Trial("traffic-twins", world_with_traffic, differences_by_source)
FAULT_TWINS = Trial("fault-twins", world_with_two_faults, hidden_by_earlier_fault)
SCRIPTS = Trial("scripts", scripted_world, judge_script)
LONG_SCRIPTS = Trial("long-scripts", long_scripted_world, judge_script)
WRITERS = Trial("writers", world_with_writers, judge_writers)
MISSING = Trial("missing", world_with_missing_successes, judge_missing)
ORDINARY = Trial("ordinary", ordinary_world, judge_ordinary)
SLOW = Trial("slow", slow_world, judge_slow)
TRIALS = {
    trial.name: trial
    for trial in (
        PROMISES,
        TEAMS,
        SHARED,
        TWINS,
        HEALTHY_TWINS,
        TRAFFIC,
        TRAFFIC_TWINS,
        FAULT_TWINS,
        SCRIPTS,
        LONG_SCRIPTS,
        WRITERS,
        MISSING,
        ORDINARY,
        SLOW,
    )
}


def search(seeds: Iterable[int], trial: Trial = PROMISES, *, jobs: int = 1) -> Iterator[tuple[int, list[Violation]]]:
    """Yield each seed with the promises that it breaks."""
    try_seed = partial(_try_seed, trial=trial)
    if jobs == 1:
        yield from map(try_seed, seeds)
        return
    pool = ProcessPoolExecutor(jobs, multiprocessing.get_context("spawn"), collect_garbage_rarely)
    try:
        yield from pool.map(try_seed, seeds)
    finally:
        pool.shutdown(cancel_futures=True)


def collect_garbage_rarely() -> None:
    """Spare the garbage collector the modules, which stay to the end. This is for processes that only play worlds."""
    gc.freeze()
    gc.set_threshold(20_000)


def _try_seed(seed: int, trial: Trial) -> tuple[int, list[Violation]]:
    return seed, trial.judge(play(trial.generate(seed)))


def command_for(seed: int, trial: Trial = PROMISES) -> str:
    """Return the command that tells a seed's story."""
    option = "" if trial is PROMISES else f" --{trial.name}"
    return f"python -m tests.worlds{option} --seed {seed}"


def story(seed: int, violation: Violation, trial: Trial = PROMISES) -> str:
    """Return the story of the smallest world found in which a seed's violation recurs."""
    record, violation = shrink(trial.generate(seed), violation, trial.judge)
    return f"Seed {seed} breaks {violation.rule} ({command_for(seed, trial)}):\n{tell(record, [violation])}"
