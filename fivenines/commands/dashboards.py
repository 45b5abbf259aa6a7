"""``fivenines dashboards build|check|push`` (shell)."""

from pathlib import Path
from typing import Annotated

import typer

from fivenines.commands.options import FINDING, ConfigOption, configured, fail

app = typer.Typer(help="Grafana dashboards as code.\n\nExample: fivenines dashboards push", no_args_is_help=True)


@app.command()
def build(out: Annotated[Path, typer.Option("--out", help="Output folder.")] = Path("dashboards/generated")) -> None:
    """Write the dashboards as JSON, and provisioning/ with files for Grafana, Prometheus and Alertmanager.

    Example: fivenines dashboards build --out /var/lib/grafana/dashboards/fivenines
    """
    from dashboards.build import build as build_boards  # noqa: PLC0415

    try:
        paths = build_boards(out.expanduser())
    except OSError as error:
        fail(f"fivenines dashboards build: {out} cannot be written ({error.strerror}): name another folder with --out")
    for path in paths:
        typer.echo(path)


@app.command()
def check() -> None:
    """Check the dashboards and whether the generated JSON is current. Exit status 1 if not.

    Example: fivenines dashboards check
    """
    from dashboards.check import check as check_boards  # noqa: PLC0415

    problems = check_boards()
    for problem in problems:
        typer.echo(problem)
    if problems:
        raise typer.Exit(FINDING)
    typer.echo("Dashboards valid.")


@app.command()
def push(config: ConfigOption = None) -> None:
    """Send the dashboards to Grafana (grafana.url and grafana.token_file in fivenines.yaml).

    Example: fivenines dashboards push --config fivenines.yaml
    """
    from dashboards.grafana import GrafanaError  # noqa: PLC0415
    from dashboards.grafana import push as push_boards  # noqa: PLC0415

    try:
        for line in push_boards(configured(config).grafana):
            typer.echo(line)
    except GrafanaError as error:
        fail(f"fivenines dashboards push: {error}")
