"""Run drills in virtual time for ``fivenines drill run --simulated``, and print their progress (shell)."""

import shlex
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import typer

from fivenines.config import Config
from fivenines.practice.drills.report import DrillRow
from fivenines.practice.drills.scenario import Scenario
from fivenines.practice.simulated_stack.drill import SimulatedDrillResult, simulate_drill
from fivenines.practice.simulated_stack.parallel import DrillJob, run


def run_all(
    scenarios: Sequence[Scenario], config: Config, *, seed: int, repeat: int, trace: Path | None, replay_args: list[str]
) -> tuple[list[DrillRow], float]:
    """Run each scenario with ``repeat`` consecutive seeds; return the results and the real seconds taken.

    Progress goes to standard error. Each failure is printed with the command that replays it, built from the seed and
    ``replay_args``. ``trace`` is a file that receives every event of a single drill.
    """
    began = time.monotonic()
    runs = [DrillJob(scenario, seed + offset) for offset in range(repeat) for scenario in scenarios]
    results = _run_single(runs[0], config, trace) if len(runs) == 1 else run(runs, config)
    rows: list[DrillRow] = []
    for drill, result in results:
        verdict = result.verdict
        rows.append(DrillRow(drill.scenario.name, verdict, verdict.reason, result.seconds))
        if len(runs) > 1:
            label = "pass" if verdict.passed else "FAIL"
            typer.echo(f"{len(rows):>4}/{len(runs)}  {label}  {drill.scenario.name} (seed {drill.seed})", err=True)
        if not verdict.passed:
            typer.echo(f"  {verdict.reason}\n  again: {_replay_command(drill, replay_args)}", err=True)
    return rows, time.monotonic() - began


def _run_single(drill: DrillJob, config: Config, trace: Path | None) -> Iterator[tuple[DrillJob, SimulatedDrillResult]]:
    """Run a single drill, printing its progress, and write its trace if requested."""
    typer.echo(f"{drill.scenario.name}: {drill.scenario.about}", err=True)
    result = simulate_drill(
        drill.scenario,
        config,
        seed=drill.seed,
        progress=lambda line: typer.echo(f"  {line}", err=True),
        keeps_trace=trace is not None,
    )
    if trace is not None:
        trace.write_text("\n".join(result.lines) + "\n")
    yield drill, result


def _replay_command(drill: DrillJob, replay_args: list[str]) -> str:
    """Return the shell command that replays a drill."""
    name_args = [] if "--file" in replay_args else [drill.scenario.name]
    return shlex.join(["fivenines", "drill", "run", *name_args, "--simulated", "--seed", str(drill.seed), *replay_args])
