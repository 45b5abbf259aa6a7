"""The command ``fivenines budget``: show what is left of each objective's budget, and stop a pipeline if too little is (shell)."""

from collections.abc import Iterator
from typing import Annotated

import msgspec
import typer

from fivenines.commands.shared.config_options import ConfigOption, RegionOption
from fivenines.commands.shared.connecting import find_instance, reading_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import names_argument
from fivenines.commands.shared.options_operators import CfaOption
from fivenines.commands.shared.output import FINDING, JsonOption, align_columns, exit_on, fail, print_json
from fivenines_core.io.quantities import parse_ratio
from fivenines_core.model.account_wording import basis_text, burn_text, objective_text, outlook_text
from fivenines_core.model.formatting import budget_left, duration, join_first_names, objective_percent, uptime_percent
from fivenines_core.model.plain_text import without_controls
from fivenines_core.wire.api_accounts import Account, Budgets

NOT_MEASURED = 3
TIMEOUT_SECONDS = 30.0
"""The alarm engine may first have to read the ledger."""
_HEADINGS = ("service", "objective", "window", "reached", "budget", "burn rate", "")


def budget(
    services: Annotated[list[str] | None, names_argument("SERVICE", "Show only these services.")] = None,
    team: Annotated[str, typer.Option("--team", help="Show only the services of this team.")] = "",
    group: Annotated[str, typer.Option("--group", metavar="TITLE", help="Show only the services of this group.")] = "",
    keep: Annotated[
        str, typer.Option("--keep", metavar="SHARE", help="Exit with 1 if a budget has no more than this left.")
    ] = "0%",
    config: ConfigOption = None,
    _region: RegionOption = None,
    cfa: CfaOption = None,
    as_json: JsonOption = False,
) -> None:
    """Show what is left of each error budget, and how fast it burns.

    Exit status: 1 if a budget has no more left than --keep, or else 3 if an objective is not being measured, or else 0.
    Status 2 is a usage error, or an alarm engine that cannot be reached.

    Example: fivenines budget shop --keep 10% && ./deploy.sh
    """
    kept_share = _parse_keep(keep)
    client = reading_client(find_instance(config), cfa, timeout_seconds=TIMEOUT_SECONDS)
    with exit_on_error("budget"):
        budgets = client.budgets(services or [], team=team, group=group)
    if not budgets.services and not budgets.jobs:
        fail("fivenines budget: no service matches")

    accounts = dict(_named_accounts(budgets))
    spent = [name for name, each in accounts.items() if each.share_left is not None and each.share_left <= kept_share]
    unmeasured = [name for name, each in accounts.items() if not each.is_measured]
    if as_json:
        print_json(msgspec.to_builtins(budgets) | {"spent": spent, "not_measured": unmeasured})
    else:
        lines = [*_table(budgets), *_notes(budgets)]
        if accounts:
            lines += _conclusion(spent, unmeasured, kept_share)
        typer.echo(without_controls("\n".join(lines)))
    if spent:
        raise typer.Exit(FINDING)
    if unmeasured:
        raise typer.Exit(NOT_MEASURED)


def _parse_keep(text: str) -> float:
    with exit_on(ValueError, prefix="fivenines budget: --keep"):
        share = parse_ratio(text)
    if not 0 <= share < 1:
        fail(f"fivenines budget: --keep {text} is not a share below 100 %; write it like 10%")
    return share


def _named_accounts(budgets: Budgets) -> Iterator[tuple[str, Account]]:
    """Yield each account with a name such as ``shop (latency)``."""
    for service in budgets.services:
        for objective, account in service.accounts.items():
            yield f"{service.name} ({objective})", account


def _table(budgets: Budgets) -> list[str]:
    rows = [_row(service.name, each, budgets.at) for service in budgets.services for each in service.accounts.values()]
    return [*align_columns([_HEADINGS, *rows]), ""] if rows else []


def _row(name: str, account: Account, now: float) -> tuple[str, ...]:
    reached = "–" if account.attainment is None else uptime_percent(account.attainment)
    left = "unknown" if account.remaining is None else budget_left(account.remaining)
    if account.unit == "seconds" and account.allowed is not None and account.spent is not None:
        left += f" ({duration(abs(account.allowed - account.spent))})"
    remark = outlook_text(account, now) if account.is_measured else "not measured"
    return name, objective_text(account), account.window, reached, left, burn_text(account), remark


def _notes(budgets: Budgets) -> Iterator[str]:
    """Yield what the table does not show: a latency account without counts or by another bound, and skipped jobs."""
    for name, account in _named_accounts(budgets):
        if account.limit_ms is not None and (account.bound_ms is not None or account.spent is None):
            yield f"{name}: {basis_text(account, budgets.at)}."
    if budgets.jobs:
        yield f"Jobs have no budget: {join_first_names(budgets.jobs)}."


def _conclusion(spent: list[str], unmeasured: list[str], kept_share: float) -> Iterator[str]:
    least = f"more than {objective_percent(kept_share)}" if kept_share else "something"
    if spent:
        problem = f"No more than {objective_percent(kept_share)} is left" if kept_share else "Nothing is left"
        yield f"{problem} for {join_first_names(spent)}."
    if unmeasured:
        yield f"Not measured lately: {join_first_names(unmeasured)}. To see why: fivenines config check --ask"
    if not spent and not unmeasured:
        yield f"Every budget has {least} left."
