"""The command ``fivenines customers``: list each customer's uptime and credit, or export that list (shell)."""

import time
from pathlib import Path
from typing import Annotated

import msgspec
import typer

from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.customers.doubts import doubt_lines
from fivenines.commands.customers.options import PERIOD_FORMS, format_of, save
from fivenines.commands.customers.table import customer_lines, link_lines
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, reading_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.options_operators import CfaOption
from fivenines.commands.shared.output import JsonOption, fail, print_json
from fivenines.commands.shared.progress import spinner
from fivenines_core.model import customer_wording
from fivenines_core.model.formatting import duration, plural
from fivenines_core.wire.api_customers import CustomerList

NOTABLE_AGE_SECONDS = 60
app = typer.Typer()


@app.callback(invoke_without_command=True)
def customers(
    context: typer.Context,
    month: Annotated[str, typer.Option("--month", help=f"{PERIOD_FORMS} Default: the running month.")] = "",
    links: Annotated[bool, typer.Option("--links", help="Also print each customer's status page and report.")] = False,
    out: Annotated[Path | None, typer.Option("--out", help="Write the list to this .csv or .xlsx file.")] = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List each customer's uptime and SLA credit, or send their reports.

    The worst customer comes first. Each is judged by the target of their contract.

    Example: fivenines customers --month 2026-11 --links

    Example: fivenines customers --month 2026-11 --out credits.xlsx
    """
    if context.invoked_subcommand:
        if any((month, links, out, config, as_json, cfa)):
            fail(f"Write the options after the command: fivenines customers {context.invoked_subcommand} --OPTION")
        return
    if out and as_json:
        fail("fivenines customers: give either --out or --json")
    instance = find_instance(config)
    client = reading_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    if out:
        _export(client, month, out)
        return
    with exit_on_error("customers"), spinner("Computing the figures"):
        response = client.customers_json(month)
    if as_json:
        print_json(response)
    else:
        with exit_on_error("customers"):
            _print_list(msgspec.convert(response, CustomerList), client, instance.console_url, links=links)


def _export(client: AlarmEngineClient, month: str, out: Path) -> None:
    file_format = format_of(out, ("csv", "xlsx"))
    with exit_on_error("customers"), spinner("Computing the figures"):
        content = client.export_customers(month, file_format)
    save(out, content)


def _print_list(listed: CustomerList, client: AlarmEngineClient, console_url: str, *, links: bool) -> None:
    typer.echo(f"{listed.period} ({listed.time_zone})")
    typer.echo(customer_wording.summary(listed))
    if not listed.customers:
        typer.echo("Contracts are listed under slas and customers in the configuration.")
        return
    typer.echo("\n".join(["", *customer_lines(listed), ""]))
    if doubts := list(doubt_lines(listed, client)):
        typer.echo("\n".join([*doubts, ""]))
    if (age_seconds := time.time() - listed.computed_at) > NOTABLE_AGE_SECONDS:
        typer.echo(f"These figures were computed {duration(age_seconds)} ago.")
    if links:
        typer.echo("\n".join(link_lines(listed.customers, console_url)))
    else:
        typer.echo("For each customer's status page and report, add --links.")
    for period, count in listed.drafts.items():
        typer.echo(f"{plural(count, 'draft waits', 'drafts wait')}: fivenines customers send --month {period}")
