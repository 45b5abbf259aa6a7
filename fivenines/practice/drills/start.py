"""Load a built-in or user-written scenario, and run it with the runner for its kind of drill (shell)."""

from pathlib import Path

from fivenines.practice.drills import power_off_run, region_loss_run
from fivenines.practice.drills import run as drill_run
from fivenines.practice.drills.environment import DrillEnvironment
from fivenines.practice.drills.scenario import MAX_SCENARIO_BYTES, Scenario, ScenarioError, for_region, parse
from fivenines.practice.drills.tables import temporary_tables
from fivenines.practice.drills.verdict import Verdict
from fivenines.practice.drills.watch import Progress, wait_until_steady
from fivenines_core.io.text_file import read_text_file

FOLDER = Path(__file__).parent / "scenarios"


def builtin_names() -> list[str]:
    """Return the names of the built-in scenarios."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def load_builtin(name: str) -> Scenario:
    """Load a built-in scenario; raise :class:`ScenarioError` if there is none of that name."""
    if name not in builtin_names():
        raise ScenarioError(
            f"there is no scenario '{name}'; choose from: {', '.join(builtin_names())}; or run your own with --file"
        )
    return load_file(FOLDER / f"{name}.yaml")


def load_file(path: Path) -> Scenario:
    """Load the scenario in ``path``; raise :class:`ScenarioError`, naming the file, if it is invalid."""
    try:
        return parse(read_text_file(path, MAX_SCENARIO_BYTES), str(path))
    except ValueError as error:
        raise ScenarioError(str(error)) from error


async def run_scenario(scenario: Scenario, environment: DrillEnvironment, *, seed: int, progress: Progress) -> Verdict:
    """Run one scenario; raise :class:`~fivenines.practice.drills.watch.DrillFailed` if it cannot start."""
    run = drill_run.run if scenario.power_offs is None else power_off_run.run
    if scenario.expect.region_loss:
        run = region_loss_run.run
    if scenario.tables:
        await wait_until_steady(environment.zones, environment.alarm_engine, progress)
    async with temporary_tables(scenario.tables, environment, progress):
        return await run(for_region(scenario, environment.region), environment, seed=seed, progress=progress)
