"""Finds a scenario, and runs it: by its incident, or by what customers of its own have kept account of (shell)."""

from pathlib import Path

from fivenines.drills import power_off_run, region_loss_run
from fivenines.drills import run as drill_run
from fivenines.drills.ground import Ground
from fivenines.drills.scenario import MAX_SCENARIO_BYTES, Scenario, ScenarioError, for_region, parse
from fivenines.drills.tables import own_tables
from fivenines.drills.verdict import Verdict
from fivenines.drills.watch import Progress, until_calm
from fivenines_core.io.text_file import text_in

FOLDER = Path(__file__).parent / "scenarios"


def names() -> list[str]:
    """The scenarios that come with fivenines."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def named(name: str) -> Scenario:
    """A scenario that comes with fivenines; raises :class:`ScenarioError`."""
    if name not in names():
        raise ScenarioError(
            f"there is no scenario '{name}'; there is: {', '.join(names())}; or run your own with --file"
        )
    return from_file(FOLDER / f"{name}.yaml")


def from_file(path: Path) -> Scenario:
    """The scenario in ``path``; raises :class:`ScenarioError` naming the file."""
    try:
        return parse(text_in(path, MAX_SCENARIO_BYTES), str(path))
    except ValueError as error:
        raise ScenarioError(str(error)) from error


async def run_one(scenario: Scenario, ground: Ground, *, seed: int, progress: Progress) -> Verdict:
    """Run one scenario; raises :class:`~fivenines.drills.watch.DrillFailed` when it cannot begin."""
    run = drill_run.run if scenario.power_offs is None else power_off_run.run
    if scenario.expect.region_loss:
        run = region_loss_run.run
    if scenario.tables:
        await until_calm(ground.zones, ground.judgement, progress)
    async with own_tables(scenario.tables, ground, progress):
        return await run(for_region(scenario, ground.region), ground, seed=seed, progress=progress)
