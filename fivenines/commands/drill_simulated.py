"""Run drills in virtual time for ``fivenines drill run --simulated``, and print their progress (shell)."""

import shlex
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import typer

from fivenines.config import Config
from fivenines.drills.report import Row
from fivenines.drills.scenario import Scenario
from fivenines.simulation.stack.drill import Lived, live
from fivenines.simulation.stack.series import Wanted, run


def run_all(
    scenarios: Sequence[Scenario], config: Config, *, seed: int, repeat: int, trace: Path | None, again: list[str]
) -> tuple[list[Row], float]:
    """Run each scenario with ``repeat`` consecutive seeds; return the results and the real seconds taken.

    Progress goes to standard error. Each failure is printed with the command that replays it, built from the seed and
    ``replay_args``. ``trace`` is a file that receives every event of a single drill.
    """
    began = time.monotonic()
    runs = [Wanted(scenario, seed + offset) for offset in range(repeat) for scenario in scenarios]
    results = _one(runs[0], config, trace) if len(runs) == 1 else run(runs, config)
    rows: list[Row] = []
    for drill, result in results:
        verdict = result.verdict
        rows.append(Row(drill.scenario.name, verdict, verdict.reason, result.seconds))
        if len(runs) > 1:
            label = "pass" if verdict.passed else "FAIL"
            typer.echo(f"{len(rows):>4}/{len(runs)}  {label}  {drill.scenario.name} (seed {drill.seed})", err=True)
        if not verdict.passed:
            typer.echo(f"  {verdict.reason}\n  again: {_command(drill, again)}", err=True)
    return rows, time.monotonic() - began


def _one(one: Wanted, config: Config, trace: Path | None) -> Iterator[tuple[Wanted, Lived]]:
    """Run a single drill, printing its progress, and write its trace if requested."""
    typer.echo(f"{one.scenario.name}: {one.scenario.about}", err=True)
    result = live(
        one.scenario,
        config,
        seed=one.seed,
        progress=lambda line: typer.echo(f"  {line}", err=True),
        keeps_trace=trace is not None,
    )
    if trace is not None:
        trace.write_text("\n".join(result.lines) + "\n", encoding="utf-8")
    yield one, result


def _command(one: Wanted, again: list[str]) -> str:
    """Return the shell command that replays a drill."""
    name_args = [] if "--file" in again else [one.scenario.name]
    return shlex.join(["fivenines", "drill", "run", *name_args, "--simulated", "--seed", str(one.seed), *again])
