"""The commands ``fivenines dashboards build|check|push``: generate, validate and upload Grafana dashboards (shell)."""

from pathlib import Path
from typing import Annotated

import typer

from dashboards.prometheus import PROMETHEUS_URL
from fivenines.commands.shared.options import FINDING, ConfigOption, fail, load_config_or_exit, load_effective_config
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.writing import writing_to
from fivenines.config import Config
from fivenines.config.origin import Purpose
lazy from dashboards.boards.board import Json
lazy from dashboards.build import BOARDS, GENERATED, SERVICE_BOARDS
lazy from dashboards.build import build as build_boards
lazy from dashboards.check import check as check_boards
lazy from dashboards.grafana import GrafanaError
lazy from dashboards.grafana import push as push_boards
lazy from fivenines.commands.grafana.provisioning import write_provisioning

app = typer.Typer(
    help="Generate, check and upload Grafana dashboards.\n\nExample: fivenines dashboards push", no_args_is_help=True
)


@app.command()
def build(
    out: Annotated[Path, typer.Option("--out", help="Output folder.")] = Path("dashboards/generated"),
    config: ConfigOption = None,
    prometheus: Annotated[
        str, typer.Option("--prometheus", metavar="URL", help="Where Grafana finds Prometheus.")
    ] = PROMETHEUS_URL,
) -> None:
    """Write the Grafana dashboards as JSON files.

    Also writes provisioning/, with this installation's files and tokens for Grafana, Prometheus and Alertmanager.

    Example: fivenines dashboards build --out /var/lib/grafana/dashboards/fivenines
    """
    if not prometheus.startswith(("http://", "https://")) or "@" in prometheus:
        fail(f"--prometheus: write an address without a login, such as {PROMETHEUS_URL}")
    out = out.expanduser()
    # The package's own folder of generated dashboards must not get one installation's addresses and tokens.
    needs_provisioning = out.resolve() != GENERATED.resolve()
    settings = load_effective_config(config) if needs_provisioning else None
    with writing_to("dashboards build", out, "provisioning"):
        paths = build_boards(out, BOARDS if settings is None else _boards_for(settings))
        if settings is not None:
            paths += write_provisioning(settings, out, prometheus)
    for path in paths:
        typer.echo(path)


@app.command()
def check() -> None:
    """Check that the dashboards are valid and the generated JSON is up to date. Exit status 1 if not.

    Example: fivenines dashboards check
    """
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
    settings = load_config_or_exit(config, purpose=Purpose(("grafana",)))
    with exit_on(GrafanaError, prefix="fivenines dashboards push"):
        push_boards(settings.grafana, on_pushed=typer.echo, boards=_boards_for(settings))


def _boards_for(config: Config) -> dict[str, Json]:
    """Return the dashboards for an installation. That of the bundled store would be empty without it."""
    scrapes_store = any(server.role in ("router", "node") for server in config.collector.scrape)
    return BOARDS if config.is_demo or scrapes_store else SERVICE_BOARDS
