"""The commands ``fivenines subscribers list|remove`` (shell)."""

from collections.abc import Sequence
from datetime import datetime, tzinfo
from typing import Annotated
from zoneinfo import ZoneInfo

import msgspec
import typer

from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import Recipients, recipients_argument
from fivenines.commands.shared.options_operators import CfaOption, escape_invalid_utf8
from fivenines.commands.shared.output import JsonOption, align_columns, fail, print_json
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_subscriptions import Subscriber

app = typer.Typer()
PageOption = Annotated[
    str | None,
    typer.Option(
        "--page",
        metavar="NAME",
        parser=escape_invalid_utf8,
        help="The NAME in a page's address /status/for/NAME, or /status for the main page. Default: all pages.",
    ),
]
AddressArgument = Annotated[Recipients, recipients_argument("ADDRESS", "The subscriber's mail address.")]


@app.callback(invoke_without_command=True)
def subscribers(
    context: typer.Context,
    page: PageOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """List or remove the people who get a status page's updates by mail.

    Example: fivenines subscribers
    """
    if context.invoked_subcommand is None:
        list_(page, config, as_json, cfa)
    elif page is not None or config or as_json or cfa:
        fail(f"Write the options after the command: fivenines subscribers {context.invoked_subcommand} --OPTION")


@app.command("list")
def list_(
    page: PageOption = None, config: ConfigOption = None, as_json: JsonOption = False, cfa: CfaOption = None
) -> None:
    """List the addresses whose owners have confirmed.

    Example: fivenines subscribers list --page acme-7f3k
    """
    instance = find_instance(config)
    with exit_on_error("subscribers"):
        listed = operator_client(instance, cfa).subscribers_json(page)
    if as_json:
        print_json(listed)
    elif listed:
        zone = ZoneInfo(instance.time_zone)
        typer.echo(_table(msgspec.convert(listed, list[Subscriber]), zone))
    else:
        typer.echo("No subscribers.")


@app.command()
def remove(
    address: AddressArgument,
    page: PageOption = None,
    config: ConfigOption = None,
    as_json: JsonOption = False,
    cfa: CfaOption = None,
) -> None:
    """Stop the mails to an address. Its owner is not told, and may subscribe again.

    Example: fivenines subscribers remove ann@acme.example
    """
    first, *others = address.addresses()
    if others:
        fail("fivenines subscribers remove takes one address. Run the command once for each.")
    with exit_on_error("subscribers remove"):
        removed = operator_client(find_instance(config), cfa).remove_subscriber(escape_invalid_utf8(first), page)
    if as_json:
        print_json(removed)
        return
    for subscriber in msgspec.convert(removed, list[Subscriber]):
        typer.echo(one_line(f"Removed {subscriber.address} from {subscriber.page}."))


def _table(listed: Sequence[Subscriber], zone: tzinfo) -> str:
    rows: list[tuple[str, ...]] = [("PAGE", "ADDRESS", "CONFIRMED", "DELIVERY PROBLEM")]
    for subscriber in listed:
        confirmed = f"{datetime.fromtimestamp(subscriber.confirmed_at, zone):%Y-%m-%d}"
        rows.append((subscriber.page, one_line(subscriber.address), confirmed, one_line(subscriber.problem) or "-"))
    return "\n".join(align_columns(rows))
