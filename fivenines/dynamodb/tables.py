"""The command ``fivenines tables``: show availability and error budget per DynamoDB table (shell)."""

from contextlib import suppress
from typing import Annotated, Any

import typer
from rich.console import Console
from rich.table import Table
from rich.text import Text

from dashboards.console.wording import duration, percent
from fivenines.clients.alarm_engine import EngineUnreachable, RequestRejected
from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.name_checks import resource_names, suggest_names
from fivenines.commands.shared.output import JsonOption, fail, print_json
from fivenines_core.io.quantities import parse_duration
from fivenines_core.model.formatting import budget_left

WINDOWS = ("5m", "1h", "1d", "30d")


def tables(
    name: Annotated[
        str | None, typer.Argument(help="Show only this table. Default: the tables that used the most error budget.")
    ] = None,
    order: Annotated[
        str, typer.Option("--order", help="Sort by 'burned' (30-day error budget used), or by a window from 5m to 30d.")
    ] = "burned",
    limit: Annotated[int, typer.Option("--limit", min=1, max=1000, help="Number of tables to show.")] = 20,
    config: ConfigOption = None,
    _region: RegionOption = None,
    as_json: JsonOption = False,
    cfa: Annotated[str | None, typer.Option("--cfa", help="URL of the alarm engine's API.")] = None,
) -> None:
    """Show availability and error budget per DynamoDB table.

    The numbers, including the budget's burn rate, are based on the request counts that servers and customers report.

    Example: fivenines tables --order 1h --limit 10
    """
    client = reading_client(find_instance(config), cfa)
    try:
        response = client.tables(_normalize_order(order), limit) if name is None else client.table(name)
    except RequestRejected as error:
        fail(str(error) if name is None else f"{error}. {suggest_names(name, resource_names(client, name))}")
    except EngineUnreachable as error:
        fail(str(error))
    if as_json:
        print_json(response)
        return
    rows = response["tables"] if name is None else response["views"]
    if rows:
        Console().print(_render_table(rows))
    else:
        typer.echo("No server or customer has counted a request in this time.")


def _normalize_order(text: str) -> str:
    """Convert a window to the API's spelling, such as ``1w`` to ``7d``; return other text unchanged."""
    with suppress(ValueError):
        seconds = parse_duration(text)
        for unit in "dhm":
            unit_seconds = parse_duration(f"1{unit}")
            if seconds % unit_seconds == 0:
                return f"{seconds / unit_seconds:.0f}{unit}"
    return text


def _render_table(rows: list[dict[str, Any]]) -> Table:
    """Render one row per table, source of the counts (``vantage``) and reads or writes (``side``)."""
    table = Table(
        "table",
        "seen by",
        "kind",
        *(f"burn {window}" for window in WINDOWS),
        "available",
        "budget",
        "verdict 1h",
        "outage seen after",
        caption="Availability and budget are of the requests counted so far, up to 30 days back.",
    )
    for row in rows:
        for side, windows in row["sides"].items():
            month = windows["30d"]
            burns = [_format_number(windows[window]["burn_rate"]) for window in WINDOWS]
            budget = "–" if month["budget_remaining"] is None else budget_left(month["budget_remaining"])
            table.add_row(
                Text(row["table"]), row["vantage"], side, *burns, percent(month["availability"]),
                budget, windows["1h"]["verdict"],
                duration(row.get("outage_seen_after_seconds", {}).get(side)),
            )  # fmt: skip
    return table


def _format_number(value: float | None) -> str:
    return "–" if value is None else f"{value:.3g}"
