"""The commands ``fivenines config check|schema``: validate the configuration file or print its JSON Schema (shell)."""

import asyncio
import shlex
from pathlib import Path
from typing import Annotated

import typer

from cfa.delivery.destinations.by_apprise import MissingPackage
from fivenines.commands.checking.check_results import FAILS, SETUP
from fivenines.commands.checking.preflight import PreflightResults, run_preflight
from fivenines.commands.checking.running_settings import RunningSettings, compare_with_running
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.flag_kinds import names_option
from fivenines.commands.shared.options import FINDING, USAGE, ConfigOption, JsonOption, fail, print_json, print_warnings
from fivenines.commands.shared.options_operators import operator_name
from fivenines.commands.shared.output import align_columns
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config, ConfigError, default_file, json_schema, load
from fivenines.config.origin import EVERYTHING, Purpose
from fivenines.config.reach import unreachable_destinations
from fivenines.config.unseen_acknowledgements import unseen_acknowledgements
from fivenines.embedded.change_warnings import change_warnings
from fivenines.embedded.config_files import SECTIONS, find_problems
from fivenines.embedded.reserved_names import hidden_modules
from fivenines.embedded.sign_in import missing_tokens
from fivenines.embedded.unreadable_logs import unreadable_logs
from fivenines.embedded.used_folder import demo_problem, reused_name_problems
from fivenines_core.io.default_paths import DEFAULT_FILES
from fivenines_core.io.validation_errors import format_error_list

app = typer.Typer(
    help="Check or reload the configuration file, or print its schema.\n\nExample: fivenines config check --config fivenines.yaml",
    no_args_is_help=True,
)

REMOTE_FILES_HINT = "\nIf these files or variables are on other machines, add --files-of none, or --files-of SECTION."

AskOption = Annotated[
    bool,
    typer.Option(
        "--ask",
        help="Also test each address of each check, DynamoDB endpoint and service's counters or log once, and send a test page to each destination. This alerts the people on call.",
    ),
]
FilesOption = Annotated[
    list[str] | None,
    names_option(
        "--files-of",
        "Check only the secrets, certificates and variables of this section, such as canary, or 'none' to skip them all. Repeatable.",
    ),
]


@app.command()
def check(
    config: ConfigOption = None,
    asks: AskOption = False,
    files_of: FilesOption = None,
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
) -> None:
    """Validate the configuration file, and the secrets and certificates it names.

    Each problem is printed on one line, with file, line, key and valid values. Exit status 2 if there is a problem.
    Settings, silences and maintenance windows that fit no service are warnings. So are a team or destination that no
    outage can page, and settings that the fivenines running on this machine has not applied.

    With --ask, exit status 1 if a check, endpoint, counter or log fails, or a destination does not accept the test page.

    Example: fivenines config check --ask
    """
    sections = files_of or list(SECTIONS)
    if unknown := sorted({*sections} - {*SECTIONS, "none"}):
        fail(f"fivenines config check: --files-of takes none, {', '.join(SECTIONS)}; not {', '.join(unknown)}")
    path = config or default_file()
    if not config and all(candidate.exists() for candidate in DEFAULT_FILES):
        typer.echo(f"{DEFAULT_FILES[1]} is not read, because {DEFAULT_FILES[0]} is there too.", err=True)
    loaded, problems = (
        _validate(path, sections, state_dir, asks=asks) if path else (Config(), demo_problem(Config()) or "")
    )
    origin = (loaded or Config()).origin
    warnings = [*origin.warnings, *origin.unset, *(change_warnings(loaded) if loaded else ())]
    if loaded:
        warnings += unseen_acknowledgements(origin.tree, loaded.cfa)
        warnings += unreachable_destinations(origin.tree, loaded.cfa)
        warnings += hidden_modules(loaded.canary.checks)
    if loaded and "collector" in sections and not asks:
        warnings += unreadable_logs(loaded)
    if loaded and (files_of or _is_wired_by_hand(loaded)):
        warnings += missing_tokens(loaded, sections)
    running = compare_with_running(path, loaded.state_dir) if path and loaded else RunningSettings()
    warnings += running.warnings(_reload_command(config, state_dir))
    if asks and loaded and loaded.cfa.destinations and not (running.has_engine or running.errors):
        warnings.append(
            f"no alarm engine was found that runs this file with {loaded.state_dir.absolute()}, so a test page "
            "proves only that its destination accepts it; start fivenines, or repeat this where it runs"
        )
    print_warnings(warnings)
    if problems:
        # An unreadable file is found after loading, whereas an unset variable prevents loading. With --ask, --files-of
        # does not excuse an unset variable, so the hint would not help.
        may_be_elsewhere = "cannot be read" in problems if loaded else " is not set; " in problems and not asks
        typer.echo(problems + (REMOTE_FILES_HINT if may_be_elsewhere else ""), err=True)
    with spinner("testing checks, servers and destinations"):
        results = asyncio.run(_run_preflight(loaded, running)) if asks and loaded else PreflightResults()
    if as_json:
        files = {"file": str(path) if path else None, "included": origin.included}
        findings = {"problems": problems.splitlines(), "warnings": warnings, "running": running.as_json()}
        print_json({"valid": not problems, **files, **findings, **results.as_json()})
    elif loaded:
        if not problems:
            names = ", ".join(map(str, (path, *origin.included)))
            typer.echo(f"Configuration valid: {names}" if path else "No fivenines.yaml here: the defaults apply.")
        if path and loaded == Config():
            typer.echo("It changes none of the defaults.")
        if asks:
            typer.echo("\n".join(align_columns(results.rows())) or "There are no checks or destinations to test.")
    # Each row begins with its outcome. SETUP means that the fault lies with this machine, not with the service.
    labels = {row[0] for row in results.rows()}
    if FAILS in labels:
        raise typer.Exit(FINDING)
    if problems or SETUP in labels:
        raise typer.Exit(USAGE)


def _reload_command(file: Path | None, state_dir: Path | None) -> str:
    words = ["fivenines", "config", "reload"]
    if file:
        words += ["--config", str(file)]
    if state_dir:
        words += ["--state-dir", str(state_dir)]
    return shlex.join(words)


def _is_wired_by_hand(config: Config) -> bool:
    """Return whether the file says where components find each other, which ``up`` does not need."""
    return (
        "collectors" in config.canary.model_fields_set
        or "collector" in config.cfa.model_fields_set
        or "cfa" in config.console.model_fields_set
    )


def _validate(path: Path, files_of: list[str], state_dir: Path | None, *, asks: bool) -> tuple[Config | None, str]:
    """Return the configuration, or None if it does not load, and its problems as text."""
    try:
        config = load(path, EVERYTHING if asks else Purpose(needs=files_of)).with_state_dir(state_dir)
    except ConfigError as error:
        return None, str(error)
    problems = [*find_problems(config, files_of), *reused_name_problems(config)]
    if problem := demo_problem(config):
        problems.append(f"{path}: {problem}")
    return config, format_error_list(problems)


async def _run_preflight(config: Config, running: RunningSettings) -> PreflightResults:
    try:
        return await run_preflight(config, operator_name(None), running)
    except (MissingPackage, OSError, ValueError) as error:
        fail(f"fivenines config check: {error}")


@app.command()
def schema() -> None:
    """Print the JSON Schema of fivenines.yaml, for use in editors.

    Example: fivenines config schema > fivenines.schema.json
    """
    print_json(json_schema())
