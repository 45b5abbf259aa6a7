"""The commands ``fivenines rules build|check``: generate and validate Prometheus recording and alert rules (shell)."""

from pathlib import Path
from typing import Annotated

import typer

from fivenines.commands.shared.options import FINDING
from fivenines.commands.shared.writing import writing_to
lazy from dashboards.rules.build import build as build_rules
lazy from dashboards.rules.build import check as check_rules

app = typer.Typer(
    help="Generate and check Prometheus recording and alert rules.\n\nExample: fivenines rules build --out rules",
    no_args_is_help=True,
)
OutOption = Annotated[Path, typer.Option("--out", help="Folder for the rule files.")]
RULES = Path("dashboards/generated/rules")


@app.command()
def build(out: OutOption = RULES) -> None:
    """Write the Prometheus rules and their unit tests.

    services.yaml alerts on every service's burn rates, for availability and latency, at the service's own objectives.
    The other files record the probes' availability by zone and endpoint, and alert at 99.99 % or 99.999 %.

    Example: fivenines rules build --out /etc/prometheus/rules
    """
    out = out.expanduser()
    with writing_to("rules build", out):
        paths = build_rules(out)
    for path in paths:
        typer.echo(path)


@app.command()
def check(out: OutOption = RULES) -> None:
    """Check that the rule files are up to date.

    If promtool is installed, also run its checks and the unit tests. Exit status 1 if anything fails.

    Example: fivenines rules check
    """
    problems = check_rules(out.expanduser())
    for problem in problems:
        typer.echo(problem)
    if problems:
        raise typer.Exit(FINDING)
    typer.echo("Rules valid.")
