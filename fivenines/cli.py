"""Build the ``fivenines`` command line from the commands in :mod:`fivenines.commands` (shell).

Exit status: 0 for success, 1 if the command found a problem (such as an open incident), 2 for a usage error or an
unreachable component.
"""

from importlib.metadata import version
from typing import Annotated

import typer

from fivenines.commands import (
    archive,
    backtest,
    canary_table,
    components,
    config,
    dashboards,
    demo,
    drill,
    fault,
    gate,
    importing,
    incidents,
    ledger,
    maintenance,
    mitigation,
    reload,
    report,
    rules,
    silence,
    status,
    tables,
    trends,
    up,
    watch,
)
from fivenines.commands.repeated_options import NoRepeatedOptionsGroup

app = typer.Typer(
    cls=NoRepeatedOptionsGroup,
    name="fivenines",
    help="fivenines is an availability monitor for any service. It probes your services, measures their availability and pages you when they fail.\n\nExample: fivenines up",
    no_args_is_help=True,
    rich_markup_mode=None,
    pretty_exceptions_enable=False,
    context_settings={"help_option_names": ["-h", "--help"]},
)


def _print_version(requested: bool) -> None:
    if requested:
        typer.echo(f"fivenines {version('fivenines')}")
        raise typer.Exit


@app.callback()
def _options(
    _version: Annotated[
        bool, typer.Option("--version", callback=_print_version, is_eager=True, help="Print the version and exit.")
    ] = False,
) -> None:
    """Declare the options that come before the command name."""


app.command("up")(up.up)
app.command("watch")(watch.watch)
app.command("import")(importing.import_checks)
app.command("demo")(demo.demo)
app.command("status")(status.status)
app.command("endpoints")(status.endpoints)
app.command("incidents")(incidents.incidents)
app.command("mitigation")(mitigation.mitigation)
app.command("gate")(gate.gate)
app.command("tables")(tables.tables)
app.command("report")(report.report)
app.command("trends")(trends.trends)
app.command("backtest")(backtest.backtest)
config.app.command("reload")(reload.reload)
app.add_typer(config.app, name="config")
app.add_typer(fault.app, name="fault")
app.add_typer(drill.app, name="drill")
app.add_typer(ledger.ledger, name="ledger")
app.add_typer(dashboards.app, name="dashboards")
app.add_typer(rules.app, name="rules")
app.add_typer(silence.silence, name="silence")
app.add_typer(maintenance.maintenance, name="maintenance")
components.cluster.add_typer(archive.archive, name="archive")
components.cluster.command("restore")(archive.restore)
app.add_typer(components.cluster, name="cluster")
components.canary.command("table")(canary_table.table)
app.add_typer(components.canary, name="canary")
app.add_typer(components.collector, name="collector")
app.add_typer(components.cfa, name="cfa")
app.add_typer(components.console, name="console")


def main() -> None:
    """Run the command line; console scripts of earlier installations call this function."""
    app()


if __name__ == "__main__":
    main()
