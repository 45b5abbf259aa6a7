"""The command ``fivenines customers send``: show the reports that would go, send them, and follow the mail (shell)."""

import time
from collections import defaultdict
from collections.abc import Collection, Sequence
from typing import Annotated

import msgspec
import typer

from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.customers.doubts import doubt_lines
from fivenines.commands.customers.options import FinishedMonthOption, period_or_last_month
from fivenines.commands.customers.table import customer_lines, refusal_lines
from fivenines.commands.display.plain_lines import some_of, wrapped
from fivenines.commands.shared.config_options import ConfigOption
from fivenines.commands.shared.confirming import YesOption, confirm_or_exit
from fivenines.commands.shared.connecting import COMPUTING_TIMEOUT_SECONDS, find_instance, operator_client
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import Duration, duration_option, names_argument
from fivenines.commands.shared.name_checks import suggest_names
from fivenines.commands.shared.options_operators import ByOption, CfaOption, operator_name
from fivenines.commands.shared.output import FINDING, fail
from fivenines.commands.shared.progress import progress_bar, spinner
from fivenines_core.model.customer_wording import EXPLANATIONS, inexact_figures, silence
from fivenines_core.model.formatting import plural
from fivenines_core.model.gap_wording import gaps_by_name
from fivenines_core.model.plain_text import one_line
from fivenines_core.wire.api_customers import SENDABLE, CustomerList, CustomerRow, SendBody

DEFAULT_WAIT = Duration("--wait", "1m")
POLL_SECONDS = 1.0


def send(
    names: Annotated[list[str] | None, names_argument("[NAME...]", "The customers. Default: all.")] = None,
    month: FinishedMonthOption = "",
    yes: YesOption = False,
    wait: Annotated[Duration, duration_option("--wait", "How long to follow the mail's progress.")] = DEFAULT_WAIT,
    by: ByOption = None,
    config: ConfigOption = None,
    cfa: CfaOption = None,
) -> None:
    """Send the customers' drafts and corrections by mail.

    It first shows what would go, and asks. Repeating it sends nobody the same report again. The exit status is 1 if a report was refused or still waits; the alarm engine goes on sending.

    Example: fivenines customers send

    Example: fivenines customers send acme --month 2026-11 --yes
    """
    wait_seconds = wait.seconds()
    instance = find_instance(config)
    client = operator_client(instance, cfa, COMPUTING_TIMEOUT_SECONDS)
    period = period_or_last_month(month, instance.time_zone)
    with exit_on_error("customers send"), spinner("Computing the figures"):
        listed = client.customers(period)
    chosen = _choose(listed, names or [])
    going = {row.name: row for row in chosen if _would_go(row, is_named=bool(names))}
    if listed.cannot_store:
        fail(f"fivenines customers send: {_held_back(listed)}")
    _print_left_out([row for row in chosen if row.name not in going])
    if not going:
        typer.echo(f"There is nothing to send for {period}.")
        raise typer.Exit(FINDING if any(row.state == "sending" for row in chosen) else 0)
    if not listed.has_mail_server:
        fail("fivenines customers send: there is no mail server; add customer_mail to the configuration")
    with exit_on_error("customers send"):
        _print_plan(msgspec.structs.replace(listed, customers=tuple(going.values())), client)
    confirm_or_exit("Send now?", yes=yes)
    # With the digest, the alarm engine refuses to send if the reports are no longer those that were just shown.
    body = SendBody(operator_name(by), period, tuple(names or ()), listed.digest)
    with exit_on_error("customers send"), spinner("Storing the reports"):
        result = client.send_reports(body)
    typer.echo(f"Queued {plural(len(result.queued), 'report')}.")
    _print_outcome(_follow(client, period, set(result.queued), wait_seconds))


def _held_back(listed: CustomerList) -> str:
    cause = one_line(listed.cannot_store)
    return f"no report leaves while the alarm engine cannot write to its disk ({cause}). Free some space or repair the disk."


def _choose(listed: CustomerList, names: Sequence[str]) -> list[CustomerRow]:
    known = {row.name for row in listed.customers}
    for name in names:
        if name not in known:
            fail(one_line(f"No customer is called {name!r} in {listed.period}. {suggest_names(name, known)}"))
    return [row for row in listed.customers if not names or row.name in names]


def _would_go(row: CustomerRow, *, is_named: bool) -> bool:
    """Return whether a report would be sent. ``is_named`` is True if the command line names the customer.

    A report that was sent already can still have ``recipients``: addresses that were added since. They get it only if
    their customer is named.
    """
    return (is_named or row.state in SENDABLE) and bool(row.recipients)


def _print_left_out(rows: Sequence[CustomerRow]) -> None:
    by_reason = defaultdict(list)
    for row in rows:
        state = row.state if row.state and row.to else "no_address"
        by_reason[EXPLANATIONS[state]].append(row.name)
    for reason, names in by_reason.items():
        typer.echo(f"Left out: {some_of(names)}\n  {reason}")


def _print_plan(going: CustomerList, client: AlarmEngineClient) -> None:
    rows = going.customers
    addresses = [address for row in rows for address in row.recipients]
    corrections = [row.name for row in rows if row.to_correct]
    typer.echo("\n".join([*customer_lines(going), *doubt_lines(going, client)]))
    _print_silences(rows, going.reading_past)
    for sentence in inexact_figures(rows, going.reading_past):
        typer.echo("\n".join(wrapped(one_line(sentence))))
    if going.unstored_counts:
        cause = one_line(going.unstored_counts)
        typer.echo("\n".join(wrapped(f"The figures lack the latest counts, which cannot be stored ({cause}).")))
    typer.echo(f"\n{plural(len(rows), 'report')} for {going.period} would go to {some_of(addresses)}.")
    if corrections:
        typer.echo(f"Marked as a correction: {some_of(corrections)}.")


def _print_silences(rows: Sequence[CustomerRow], reading_past: Collection[str]) -> None:
    """Print the customers' longest times without requests, each once, since several customers may share one.

    A service is left out if it has gaps, which are printed instead, or if its past is still being read.
    """
    with_gaps = gaps_by_name(line for row in rows for line in row.single_lines)
    by_text = defaultdict(list)
    for row in rows:
        if row.longest_silence and row.longest_silence.service not in (*with_gaps, *reading_past):
            by_text[silence(row)].append(row.name)
    for text, names in by_text.items():
        typer.echo("\n".join(wrapped(f"{text} This concerns {some_of(names)}.")))


def _follow(client: AlarmEngineClient, period: str, names: Collection[str], seconds: float) -> CustomerList:
    """Return the list of these customers as soon as no mail waits, or after ``seconds``."""
    deadline = time.monotonic() + seconds
    with progress_bar("Sending") as set_progress:
        while True:
            try:
                listed = client.customers(period)
            except (EngineUnreachable, RequestRejected) as error:
                fail(f"The reports are stored and will be sent, but their progress is unknown: {error}", FINDING)
            rows = tuple(row for row in listed.customers if row.name in names)
            waiting = [row for row in rows if row.can_be_cancelled]
            if not waiting or time.monotonic() >= deadline:
                return msgspec.structs.replace(listed, customers=rows)
            set_progress(1 - len(waiting) / len(rows))
            time.sleep(POLL_SECONDS)


def _print_outcome(listed: CustomerList) -> None:
    rows = listed.customers
    cancelled = [row.name for row in rows if _was_cancelled(row)]
    waiting = [row.name for row in rows if row.can_be_cancelled]
    sent = [row for row in rows if not row.unreached and row.name not in (*cancelled, *waiting)]
    typer.echo(f"Sent {len(sent):,} of {len(rows):,}.")
    for line in refusal_lines(rows):
        typer.echo(line)
    if cancelled:
        typer.echo(f"Cancelled meanwhile: {some_of(cancelled)}.")
    if waiting:
        if listed.cannot_store:
            typer.echo(f"Still waiting: {some_of(waiting)}, because {_held_back(listed)}")
        else:
            typer.echo(f"Still waiting for the mail server: {some_of(waiting)}.")
        typer.echo(f"Sending goes on. To see how far it is: fivenines customers --month {listed.period}")
        typer.echo(f"To stop it: fivenines customers cancel --month {listed.period}")
    if len(sent) < len(rows):
        raise typer.Exit(FINDING)


def _was_cancelled(row: CustomerRow) -> bool:
    """Return whether the report or its correction was cancelled. The latter leaves the sent report outdated."""
    return row.state == "cancelled" or (row.is_outdated and bool(row.withdrawn))
