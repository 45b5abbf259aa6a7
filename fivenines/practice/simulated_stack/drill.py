"""Run one drill in virtual time: build a simulated stack, run the scenario on it, and return the verdict (shell)."""

import asyncio
import gc
import random
import tempfile
from dataclasses import dataclass, replace
from pathlib import Path

from fivenines.config import Config
from fivenines.practice.checkers.verdict import RunVerdict
from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.drills.start import run_scenario
from fivenines.practice.drills.verdict import Verdict, could_not_run
from fivenines.practice.drills.watch import DrillFailed, Progress
from fivenines.practice.simulated_stack.regions import prepare_regions, running_regions, with_two_regions
from fivenines.practice.simulated_store.clock_patching import patched_clocks
from fivenines.practice.simulated_store.networked_loop import NetworkedLoop
from fivenines.practice.simulated_store.runner import RunRecorder, run_recorded
from fivenines.practice.simulated_store.trace import Trace
from fivenines.practice.simulated_store.world import WALL_CLOCK_EPOCH

RAM_FOLDER = Path("/dev/shm")  # noqa: S108  # a folder in memory, where there is one: nothing in it need outlive the run
TRACED_LOGGERS = ("canary", "cfa", "cluster", "collector", "traffic")


@dataclass(frozen=True, slots=True)
class SimulatedDrillResult:
    """The result of a simulated drill.

    ``digest`` is the hash of the trace, and ``lines`` the trace itself if it was kept. ``seconds`` is virtual time,
    including start-up and the wait for a healthy stack.
    """

    verdict: Verdict
    digest: str
    lines: list[str]
    seconds: float


def simulate_drill(
    scenario: Scenario, config: Config, *, seed: int, progress: Progress, keeps_trace: bool = False
) -> SimulatedDrillResult:
    """Run the scenario on a stack of its own, in virtual time. The same seed gives the same history."""
    recorder = RunRecorder(Trace(keeps=keeps_trace), RunVerdict())
    with tempfile.TemporaryDirectory(
        prefix="fivenines-drill-", dir=RAM_FOLDER if RAM_FOLDER.is_dir() else None
    ) as folder:
        config = with_two_regions(config) if scenario.expect.region_loss else config
        regions = prepare_regions(_enable_mitigation(scenario, config), Path(folder))

        async def main() -> SimulatedDrillResult:
            loop = asyncio.get_running_loop()
            with patched_clocks(loop.time, lambda: WALL_CLOCK_EPOCH + loop.time()):
                async with running_regions(regions, seed, recorder) as environment:
                    return await _run(scenario, environment, recorder, seed=seed, progress=progress)

        random.seed(seed)
        result: SimulatedDrillResult = run_recorded(recorder, main, NetworkedLoop, TRACED_LOGGERS)
    gc.collect()
    return result


async def _run(
    scenario: Scenario, environment: DrillEnvironment, recorder: RunRecorder, *, seed: int, progress: Progress
) -> SimulatedDrillResult:
    loop = asyncio.get_running_loop()
    began = loop.time()
    try:
        verdict = await run_scenario(scenario, environment, seed=seed, progress=progress)
    except DrillFailed as error:
        verdict = could_not_run(scenario, seed, str(error))
    # Take the digest now: the shutdown that follows cancels tasks in a nondeterministic order.
    return SimulatedDrillResult(
        _fail_on_violation(verdict, recorder), recorder.trace.digest, list(recorder.trace.lines), loop.time() - began
    )


def _fail_on_violation(verdict: Verdict, recorder: RunRecorder) -> Verdict:
    """Fail the drill if the store violated an invariant during it, whatever the alarm engine reported."""
    if not recorder.verdict.broken:
        return verdict
    problem = f"the store has violated an invariant: {recorder.verdict.broken[0]}"
    return replace(verdict, passed=False, reason=problem if verdict.passed else f"{verdict.reason}; {problem}")


def _enable_mitigation(scenario: Scenario, config: Config) -> Config:
    """Enable automatic mitigation if the scenario expects it, which is safe because nothing real is affected."""
    if scenario.expect.mitigated is None:
        return config
    mitigation = config.cfa.mitigation.model_copy(update={"mode": "act"})
    return config.model_copy(update={"cfa": config.cfa.model_copy(update={"mitigation": mitigation})})
