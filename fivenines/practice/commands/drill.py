"""The commands ``fivenines drill list|run`` (shell).

A drill is a rehearsed outage. It injects faults into the bundled demo store and checks that the monitoring reacts as
expected. A scenario is the YAML file that describes a drill's faults and expectations.
"""

import asyncio
import json
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

import typer

from fivenines.clients.running import find_running
from fivenines.commands.shared.flag_kinds import Duration, duration_option, names_option
from fivenines.commands.shared.options import (
    FINDING,
    ConfigOption,
    JsonOption,
    fail,
    load_config_or_exit,
    load_instance_config,
    print_json,
)
from fivenines.config import Config
from fivenines.embedded.preflight import StartupConflict
from fivenines.practice.commands.demo import SERVICES_CONFIGURED_MESSAGE
from fivenines.practice.demo.control import ControlError, NotRunning
from fivenines.practice.demo.stack import StackFailed
from fivenines.practice.drills.chart import render_chart
from fivenines.practice.drills.region_loss import NEEDS_REGIONS
from fivenines.practice.drills.report import DrillRow, format_table, format_verdict
from fivenines.practice.drills.run import use_or_start_stack
from fivenines.practice.drills.scenario import Scenario, ScenarioError
from fivenines.practice.drills.start import builtin_names, load_builtin, load_file, run_scenario
from fivenines.practice.drills.verdict import could_not_run
from fivenines.practice.drills.watch import DrillFailed
from fivenines_core.model.exception_groups import first_cause
lazy from fivenines.practice.commands.drill_simulated import run_all

SimulatedOption = Annotated[
    bool,
    typer.Option("--simulated", help="Run in a simulation: reproducible, and takes seconds instead of minutes."),
]
TraceOption = Annotated[
    Path | None, typer.Option("--trace", help="With --simulated and one drill: write every event to this file.")
]
ChartOption = Annotated[
    Path | None, typer.Option("--chart", help="With one drill: write a chart of its measurements to this SVG file.")
]


def list_(as_json: JsonOption = False) -> None:
    """List the built-in drill scenarios.

    Example: fivenines drill list
    """
    scenarios = [load_builtin(name) for name in builtin_names()]
    if as_json:
        print_json([{"name": scenario.name, "about": scenario.about} for scenario in scenarios])
    else:
        for scenario in scenarios:
            typer.echo(f"{scenario.name:<26} {scenario.about}")


def run_(
    name: Annotated[str | None, typer.Argument(help="A scenario from 'fivenines drill list', or 'all'.")] = None,
    file: Annotated[
        Path | None, typer.Option("--file", help="Your own scenario (YAML) instead of a named one.")
    ] = None,
    seed: Annotated[int, typer.Option("--seed", help="Seed for random faults and traffic.")] = 0,
    lasts: Annotated[Duration | None, duration_option("--lasts", "Override the scenario's duration, e.g. 2m.")] = None,
    only: Annotated[list[str] | None, names_option("--only", "With 'all': run only these scenarios.")] = None,
    skip: Annotated[list[str] | None, names_option("--skip", "With 'all': skip these scenarios.")] = None,
    repeat: Annotated[int, typer.Option("--repeat", min=1, max=100, help="Number of runs.")] = 1,
    simulated: SimulatedOption = False,
    trace: TraceOption = None,
    chart: ChartOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
) -> None:
    """Run a drill against the bundled store. Exit status 1 if a drill fails.

    Uses the running stack (the store and its monitoring), or starts one. Each drill first waits until the stack has
    been healthy for five seconds: no open incident, no failed probe, all servers and replicas up. --simulated starts no
    real process. --repeat uses the next seed for each run.

    Example: fivenines drill run all --simulated --seed 1 --repeat 5
    """
    running = None if simulated else find_running(config)
    loaded = load_instance_config(config) if running and running.is_demo else load_config_or_exit(config)
    if loaded.services:
        fail(f"fivenines drill: {SERVICES_CONFIGURED_MESSAGE}")
    seconds = None if lasts is None else lasts.seconds()
    try:
        scenarios = _filter_scenarios(_load_scenarios(name, file, seconds), only or [], skip or [])
        if chart is not None:
            _check_chart(chart, scenarios * repeat)
        if simulated:
            options = {"--file": file, "--lasts": lasts, "--config": config}
            rows, real_seconds = _run_simulated(scenarios, loaded, options, seed=seed, repeat=repeat, trace=trace)
        else:
            runs = [(scenario, seed + offset) for offset in range(repeat) for scenario in scenarios]
            rows, real_seconds = asyncio.run(_run_all(loaded, runs)), None
    except (ScenarioError, ValueError, StartupConflict, StackFailed, NotRunning, ControlError, DrillFailed) as error:
        fail(f"fivenines drill: {error}")
    except ExceptionGroup as group:
        fail(f"fivenines drill: {first_cause(group)}")
    _print_results(rows, as_json, real_seconds)
    if chart is not None:
        _write_chart(chart, scenarios[0], rows[0])
    raise typer.Exit(0 if all(row.verdict is None or row.verdict.passed for row in rows) else FINDING)


def _check_chart(path: Path, runs: list[Scenario]) -> None:
    if len(runs) != 1:
        raise ScenarioError("--chart draws one run of one drill: name it, and leave out --repeat")
    if not runs[0].figures:
        drawable = ", ".join(name for name in builtin_names() if load_builtin(name).figures)
        raise ScenarioError(f"--chart: {runs[0].name} has no 'figures'; these drills have some: {drawable}")
    if path.suffix.lower() != ".svg" or not path.parent.is_dir():
        raise ScenarioError(f"--chart {path}: name an .svg file in a folder that exists")


def _write_chart(path: Path, scenario: Scenario, row: DrillRow) -> None:
    if row.verdict is None or row.verdict.figures is None:
        fail(f"fivenines drill: no chart, because the drill did not run: {row.reason}")
    try:
        path.write_text(render_chart(scenario, row.verdict.figures))
    except OSError as error:
        fail(f"fivenines drill: cannot write {path}: {error.strerror}")
    typer.echo(f"Wrote {path}", err=True)


def _run_simulated(
    scenarios: list[Scenario],
    config: Config,
    replay_options: Mapping[str, object],
    *,
    seed: int,
    repeat: int,
    trace: Path | None,
) -> tuple[list[DrillRow], float | None]:
    """Run the drills in virtual time; return their results and the real seconds taken.

    ``replay_options`` are repeated in the command that is printed for replaying a failed drill.
    """
    replay_args: list[str] = []
    for option, value in replay_options.items():
        if value is not None:
            replay_args += [option, str(value)]
    return run_all(scenarios, config, seed=seed, repeat=repeat, trace=trace, replay_args=replay_args)


def _load_scenarios(name: str | None, file: Path | None, seconds: float | None) -> list[Scenario]:
    if (name is None) == (file is None):
        raise ScenarioError("give a name of 'fivenines drill list', 'all', or --file FILE")
    if file is not None:
        scenarios = [load_file(file)]
    elif name == "all":
        scenarios = [load_builtin(scenario_name) for scenario_name in builtin_names()]
    else:
        scenarios = [load_builtin(name or "")]
    if seconds is None:
        return scenarios
    # With "all", only scenarios that set a duration are changed; the others end by themselves.
    return [
        scenario.model_copy(update={"lasts": seconds}) if scenario.lasts or name != "all" else scenario
        for scenario in scenarios
    ]


def _filter_scenarios(scenarios: list[Scenario], only: list[str], skip: list[str]) -> list[Scenario]:
    unknown = sorted({*only, *skip} - {scenario.name for scenario in scenarios})
    if unknown:
        raise ScenarioError(f"--only and --skip name scenarios that are to be run; there is no {', '.join(unknown)}")
    selected = [scenario for scenario in scenarios if scenario.name not in skip and (not only or scenario.name in only)]
    if not selected:
        raise ScenarioError("--only and --skip leave nothing to run")
    return selected


async def _run_all(config: Config, runs: list[tuple[Scenario, int]]) -> list[DrillRow]:
    """Run each drill with its seed in real time, in turn, skipping those that the running demo cannot support."""

    def progress(line: str) -> None:
        typer.echo(f"  {line}", err=True)

    rows: list[DrillRow] = []
    async with use_or_start_stack(config, progress) as environment:
        for scenario, seed in runs:
            typer.echo(f"{scenario.name}: {scenario.about}", err=True)
            started = time.monotonic()
            if scenario.expect.mitigated and (mode := environment.alarm_engine.mitigation()["mode"]) != "act":
                skipped_for = f"cfa.mitigation.mode is {mode}, not act"
                rows.append(DrillRow(scenario.name, verdict=None, reason=skipped_for, took=0.0))
                continue
            if scenario.expect.region_loss and not environment.others:
                rows.append(DrillRow(scenario.name, verdict=None, reason=NEEDS_REGIONS, took=0.0))
                continue
            try:
                verdict = await run_scenario(scenario, environment, seed=seed, progress=progress)
            except (DrillFailed, ControlError, ExceptionGroup) as error:
                reason = first_cause(error)
                # One drill that cannot run must not stop the others. An unforeseen error stops them all.
                if len(runs) == 1 or not isinstance(reason, DrillFailed | ControlError):
                    raise
                verdict = could_not_run(scenario, seed, str(reason))
            rows.append(DrillRow(scenario.name, verdict, verdict.reason, time.monotonic() - started))
            progress(f"{'pass' if verdict.passed else 'FAIL'} {scenario.name}: {verdict.reason}")
    return rows


def _print_results(rows: list[DrillRow], as_json: bool, real_seconds: float | None) -> None:
    if as_json:
        for row in rows:
            record = {"scenario": row.scenario, "skipped": row.reason} if row.verdict is None else row.verdict.to_json()
            sys.stdout.write(json.dumps(record) + "\n")
    elif len(rows) == 1 and rows[0].verdict is not None:
        typer.echo("\n".join(format_verdict(rows[0].verdict)))
    else:
        typer.echo("\n".join(format_table(rows, real_seconds)))
