"""``fivenines tables`` (shell)."""

from contextlib import suppress
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.table import Table
from rich.text import Text

from dashboards.console.wording import duration
from fivenines.clients.alarm_engine import JudgementClient, NotDone, Unreachable
from fivenines.commands.names import table_names, there_are
from fivenines.commands.options import ConfigOption, JsonOption, RegionOption, fail, print_json, resolved
from fivenines.commands.views import percent
from fivenines.config.durations import seconds_of

WINDOWS = ("5m", "1h", "1d", "30d")


def tables(
    name: Annotated[str | None, typer.Argument(help="One table. Default: those that burned most first.")] = None,
    order: Annotated[
        str, typer.Option("--order", help="burned (of the 30-day budget), or a window: 5m … 30d.")
    ] = "burned",
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Number of tables.")] = 20,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")] = None,
) -> None:
    """Show availability, burn rate and error budget of tables, as servers and customers count their requests.

    Example: fivenines tables --order 1h --limit 10
    """
    settings = resolved(config).cfa
    client = JudgementClient.of(settings, cfa)
    try:
        found = client.tables(_order(order), limit) if name is None else client.table(name)
    except NotDone as error:
        fail(str(error) if name is None else f"{error}. {there_are(name, table_names(client, name))}")
    except Unreachable as error:
        fail(str(error))
    if as_json:
        print_json(found)
        return
    rows = found["tables"] if name is None else found["views"]
    if rows:
        Console().print(_table(rows))
    else:
        typer.echo("No server or customer has counted a request in this time.")


def _order(text: str) -> str:
    """A window as the API spells it: ``1w`` is ``7d``."""
    with suppress(ValueError):
        seconds = seconds_of(text)
        for unit in "dhm":
            if not seconds % (size := seconds_of(f"1{unit}")):
                return f"{seconds / size:.0f}{unit}"
    return text


def _table(rows: list[dict[str, Any]]) -> Table:
    shown = Table(
        "table",
        "seen by",
        "side",
        *(f"burn {window}" for window in WINDOWS),
        "available 30d",
        "budget left",
        "verdict 1h",
        "outage seen after",
    )
    for row in rows:
        for side, windows in row["sides"].items():
            month = windows["30d"]
            burns = [_figure(windows[window]["burn_rate"]) for window in WINDOWS]
            shown.add_row(
                Text(row["table"]), row["vantage"], side, *burns, percent(month["availability"]),
                percent(month["budget_remaining"], 1), windows["1h"]["verdict"],
                duration(row.get("outage_seen_after_seconds", {}).get(side)),
            )  # fmt: skip
    return shown


def _figure(value: float | None) -> str:
    return "–" if value is None else f"{value:.3g}"
