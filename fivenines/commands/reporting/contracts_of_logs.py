"""Judge the logs of ``fivenines report --log`` by the configuration's contracts, and print the figures (shell)."""

import asyncio
from dataclasses import replace
from pathlib import Path

import typer

from cfa.config import CfaConfig
from cfa.reports.contracts.rows import worst_first
from cfa.reports.model.period import Period
from fivenines.commands.shared.output import align_columns
from fivenines.commands.shared.progress import spinner
from fivenines.config import Config, ConfigError, load
from fivenines.config.origin import NO_COMPONENT
from fivenines.log_report import wording
from fivenines.log_report.counted_log import CountedLog, Statement
from fivenines.log_report.customers import contracts_of_customers, notes_on, service_with
from fivenines.log_report.statements import statements_of
from fivenines.log_report.terms import counts_requests
from fivenines_core.model.contracts import Sla


def load_contracts(path: Path | None, *, is_needed: bool) -> Config:
    """Return the configuration. An invalid one raises ``ValueError`` if it ``is_needed``, and else is ignored."""
    try:
        return load(path, NO_COMPONENT)
    except (ConfigError, OSError) as error:
        if is_needed:
            raise ValueError(str(error)) from error
        first_problem, _, _ = str(error).partition("\n")
        typer.echo(f"The configuration is ignored, so no customer gets a statement. {first_problem}", err=True)
        return Config()


def named_sla(typed: str, settings: Config) -> Sla:
    """Return the contract of ``--sla``, or raise ``ValueError``."""
    if not settings.slas:
        example = f"slas: {{{typed or 'premium'}: {{target: 99.9 %, down_at: 5 %}}}}"
        raise ValueError(
            f"--sla needs a contract. Write one in fivenines.yaml, or in the file of --config:\n  {example}"
        )
    if typed not in settings.slas:
        raise ValueError(f"there is no SLA '{typed}'; the configuration has {', '.join(settings.slas)}")
    sla = settings.slas[typed].sla(typed)
    if not counts_requests(sla):
        raise ValueError(
            f"the SLA {typed} counts only checks, and a log has none; choose one whose uptime_from has requests"
        )
    return sla


def statements_of_customers(
    log: CountedLog, settings: CfaConfig, *, name: str | None, chosen: Period | None, zone: str, now: float
) -> list[Statement]:
    """Return the statements of the configured customers, and say who gets none. ``name`` is that of ``--name``."""
    service = name or service_with(set(log.parts), settings.customers)
    if service is None or service not in settings.inventory.services:
        remedy = "give --name the configured service that wrote these logs, and --part the field of its tenants"
        typer.echo(f"For the customers' statements, {remedy}.", err=True)
        return []
    log = replace(log, service=service)
    contracts = list(contracts_of_customers(log, settings, chosen, zone, now))
    with spinner("Computing the customers' statements"):
        statements = asyncio.run(statements_of(log, contracts, settings, now))
    statements.sort(key=lambda each: worst_first(each.row))
    if statements:
        typer.echo(f"The logs count as those of {service}. {wording.STATEMENTS_DIFFER}", err=True)
        print_table(wording.worst_customers(statements))
    for note in dict.fromkeys(notes_on(statements, settings.customers)):
        typer.echo(note, err=True)
    return statements


def print_table(rows: list[tuple[str, ...]]) -> None:
    """Print a table among the messages, unless it is empty."""
    if rows:
        typer.echo("\n".join(["", *align_columns(rows), ""]), err=True)
