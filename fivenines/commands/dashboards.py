"""The commands ``fivenines dashboards build|check|push``: generate, validate and upload Grafana dashboards (shell)."""

from pathlib import Path
from typing import Annotated

import typer

from fivenines.commands.options import FINDING, ConfigOption, fail, load_config_or_exit
from fivenines.config.origin import Purpose

app = typer.Typer(
    help="Generate, check and upload Grafana dashboards.\n\nExample: fivenines dashboards push", no_args_is_help=True
)


@app.command()
def build(out: Annotated[Path, typer.Option("--out", help="Output folder.")] = Path("dashboards/generated")) -> None:
    """Write the Grafana dashboards as JSON files.

    Also writes provisioning/, with configuration files for Grafana, Prometheus and Alertmanager.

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
    """Check that the dashboards are valid and the generated JSON is up to date. Exit status 1 if not.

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
    """Upload the dashboards to Grafana. Uses grafana.url and grafana.token_file in fivenines.yaml.

    Example: fivenines dashboards push --config fivenines.yaml
    """
    from dashboards.grafana import GrafanaError  # noqa: PLC0415
    from dashboards.grafana import push as push_boards  # noqa: PLC0415

    try:
        for line in push_boards(load_config_or_exit(config, purpose=Purpose(("grafana",))).grafana):
            typer.echo(line)
    except GrafanaError as error:
        fail(f"fivenines dashboards push: {error}")
