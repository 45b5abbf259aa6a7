"""The command ``fivenines customers cancel``: stop the reports that wait for the mail server (shell)."""

from collections.abc import Mapping, Sequence
from typing import Annotated

import typer

from fivenines.commands.customers.options import FinishedMonthOption, period_or_last_month
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import names_argument
from fivenines.commands.shared.options_operators import ByOption, CfaOption, operator_name
from fivenines.commands.shared.output import FINDING
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_customers import SendBody


def cancel(
    names: Annotated[list[str] | None, names_argument("[NAME...]", "The customers. Default: all.")] = None,
    month: FinishedMonthOption = "",
    by: ByOption = None,
    config: ConfigOption = None,
    cfa: CfaOption = None,
) -> None:
    """Cancel the reports that wait for the mail server.

    It acts at once. Addresses that have a report keep it, and you can send it to the others later. The exit status is 1 if there was nothing to cancel, or if a mail was already under way.

    Example: fivenines customers cancel acme --month 2026-11
    """
    instance = find_instance(config)
    client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    period = period_or_last_month(month, instance.time_zone)
    with exit_on_error("customers cancel"):
        result = client.cancel_reports(SendBody(operator_name(by), period, tuple(names or ())))
    _print_addresses("Cancelled:", result.cancelled)
    _print_addresses("Already delivered:", result.delivered)
    _print_addresses("Under way, so it may still arrive, but is not tried again:", result.under_way)
    waiting = {*result.cancelled, *result.under_way}
    not_waiting = [name for name in names or () if name not in waiting]
    if not waiting:
        typer.echo(f"There is nothing to cancel for {period}.")
    elif not_waiting:
        typer.echo(one_line(f"There is nothing to cancel for {', '.join(not_waiting)}."))
    typer.echo(f"To see what has been sent: fivenines customers --month {period}")
    if result.under_way or not_waiting or not waiting:
        raise typer.Exit(FINDING)


def _print_addresses(heading: str, by_customer: Mapping[str, Sequence[str]]) -> None:
    if by_customer:
        typer.echo(heading)
    for customer, addresses in by_customer.items():
        typer.echo(f"  {one_line(customer)}: {one_line(', '.join(addresses))}")
