"""The commands ``fivenines config check|schema``: validate the configuration file or print its JSON Schema (shell)."""

import asyncio
from typing import Annotated, Any

import typer

from cfa.delivery.destinations.by_apprise import MissingPackage
from fivenines.commands.checking.check_results import FAILS, SETUP
from fivenines.commands.checking.preflight import PreflightResults, run_preflight
from fivenines.commands.checking.running_settings import RunningSettings
from fivenines.commands.setup.config_findings import Findings, examine
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.flag_kinds import names_option
from fivenines.commands.shared.options import FINDING, USAGE, ConfigOption, JsonOption, fail, print_json, print_warnings
from fivenines.commands.shared.options_operators import operator_name
from fivenines.commands.shared.output import align_columns, exit_on
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config, json_schema
from fivenines.embedded.config_files import SECTIONS
from fivenines_core.io.default_paths import DEFAULT_FILES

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

    With --ask, exit status 1 if a check, endpoint, counter, log or customer_mail fails, or a destination does not
    accept the test page.

    Example: fivenines config check --ask
    """
    if unknown := sorted(set(files_of or ()) - {*SECTIONS, "none"}):
        fail(f"fivenines config check: --files-of takes none, {', '.join(SECTIONS)}; not {', '.join(unknown)}")
    if not config and all(candidate.exists() for candidate in DEFAULT_FILES):
        typer.echo(f"{DEFAULT_FILES[1]} is not read, because {DEFAULT_FILES[0]} is there too.", err=True)
    findings = examine(config, files_of, state_dir, asks=asks)
    print_warnings(findings.warnings)
    if findings.problems:
        _print_problems(findings, asks=asks)
    results = PreflightResults()
    with spinner("testing checks, servers and destinations"):
        if asks and findings.config:
            results = asyncio.run(_run_preflight(findings.config, findings.running))
    if as_json:
        print_json(_as_json(findings, results))
    else:
        _print_summary(findings, results, asks=asks)
    _exit_if_failed(findings, results)


def _print_problems(findings: Findings, *, asks: bool) -> None:
    # An unreadable file is found after loading, whereas an unset variable prevents loading.
    if findings.config:
        may_be_elsewhere = "cannot be read" in findings.problems
    else:
        # With --ask, --files-of does not excuse an unset variable, so the hint would not help.
        may_be_elsewhere = " is not set; " in findings.problems and not asks
    typer.echo(findings.problems + (REMOTE_FILES_HINT if may_be_elsewhere else ""), err=True)


def _as_json(findings: Findings, results: PreflightResults) -> dict[str, Any]:
    return {
        "valid": not findings.problems,
        "file": str(findings.path) if findings.path else None,
        "included": findings.config.origin.included if findings.config else (),
        "problems": findings.problems.splitlines(),
        "warnings": findings.warnings,
        "running": findings.running.as_json(),
        **results.as_json(),
    }


def _print_summary(findings: Findings, results: PreflightResults, *, asks: bool) -> None:
    path, config = findings.path, findings.config
    if config is None:
        return
    if not findings.problems:
        names = ", ".join(map(str, (path, *config.origin.included)))
        typer.echo(f"Configuration valid: {names}" if path else "No fivenines.yaml here: the defaults apply.")
    if path and config == Config():
        typer.echo("It changes none of the defaults.")
    if asks:
        typer.echo("\n".join(align_columns(results.rows())) or "There are no checks or destinations to test.")


def _exit_if_failed(findings: Findings, results: PreflightResults) -> None:
    # Each row begins with its outcome. SETUP means that the fault lies with this machine, not with the service.
    labels = {row[0] for row in results.rows()}
    if FAILS in labels:
        raise typer.Exit(FINDING)
    if findings.problems or SETUP in labels:
        raise typer.Exit(USAGE)


async def _run_preflight(config: Config, running: RunningSettings) -> PreflightResults:
    with exit_on(MissingPackage, OSError, ValueError, prefix="fivenines config check"):
        return await run_preflight(config, operator_name(None), running)


@app.command()
def schema() -> None:
    """Print the JSON Schema of fivenines.yaml, for use in editors.

    Example: fivenines config schema > fivenines.schema.json
    """
    print_json(json_schema())
