"""The option ``--log`` of ``fivenines report``: read access logs, say what they hold, and return their report (shell).

The options are first turned into a made-up configuration with one service, which is called ``config`` here, so that the
lines are judged as the collector would judge them. ``settings`` is the user's real configuration, which supplies the
customers and their contracts. ``given`` has the times of ``--downtime``, ``--idle`` and ``--vouch``.

Each ``_with_…`` function prints notes on standard error, and returns the report with the same notes added. The report
keeps notes on its method in ``accounting``, and warnings about its figures in ``missing``. It is for managers too, so
only the terminal gets the options that the notes suggest.
"""

import asyncio
import json
import re
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple
from zoneinfo import ZoneInfo

import typer

from cfa.config import CfaConfig
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.reports.rendering import kind_wording
from collector.config.log_wording import failure_rule
from collector.logs.files import LogFileError, find_files
from fivenines.commands.display.run_notes import run_notes
from fivenines.commands.reporting.contracts_of_logs import print_table, statements_of_customers
from fivenines.commands.reporting.given_times import (
    describe_given,
    gaps_with_options,
    read_given_times,
    require_known_parts,
    unknown_with_options,
)
from fivenines.commands.reporting.log_options import LogOptions
from fivenines.commands.shared.output import align_columns
from fivenines.commands.shared.progress import progress_bar, spinner
from fivenines.config import Config, ConfigError, parse
from fivenines.config.customers import names_of
from fivenines.log_report import wording
from fivenines.log_report.building import build_report, covered_period
from fivenines.log_report.counted_log import WHOLE_LOG, CountedLog, Statement
from fivenines.log_report.edges import missing_edges
from fivenines.log_report.failure_costs import failing_kinds
from fivenines.log_report.file_texts import can_be_read_again
from fivenines.log_report.line_account import account_in_sentences, account_of_lines, caveats, remarks
from fivenines.log_report.overlaps import Overlap
from fivenines.log_report.reading import LogReading
from fivenines.log_report.record import GivenTime, watched_time
from fivenines.log_report.statements import statements_of
from fivenines.log_report.tenants import contracts_of_tenants, report_of_tenants
from fivenines.log_report.terms import WELL_COVERED, covered_share, default_period
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.formatting import join_first_names
from fivenines_core.model.gap_wording import gaps_by_name, shared_gaps
from fivenines_core.model.spans import union
from fivenines_core.wire.part import parse_part
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER


class LogReports(NamedTuple):
    """The operator's report, and what can be passed on to each tenant or customer."""

    report: Report
    statements: Sequence[Statement]


type PeriodIn = Callable[[str], Period | None]
"""A function that returns the chosen period in a time zone, if any."""


def report_of_logs(options: LogOptions, settings: CfaConfig, period_in: PeriodIn) -> LogReports:
    """Return the usual report, and the statements of any customers in the ``settings``. Raises ``ValueError``."""
    now = time.time()
    config = _as_config(options)
    zone = config.cfa.report_zone
    chosen = period_in(zone)
    given = read_given_times(options, zone)
    reading = _read(options, config, now)
    log = _counted(reading, config, given, settings.customers)
    period = chosen or covered_period(reading.sums, zone)
    _require_requests_in(period, reading)
    # Unless a period is chosen, the report is of the log's own time, which is only rounded up to whole days.
    is_own_time = chosen is None and covered_share(log.watched, period) >= WELL_COVERED
    lost = log.lost if is_own_time else [*log.lost, *missing_edges(log.sums, period, now)]
    with spinner("Computing the report"):
        building = build_report(config.cfa, reading.judge.parts, log.sums, period, now, lost=lost, given=given)
        report = asyncio.run(building)
    report = _with_notes(report, reading, config, given, now)
    report = _with_kinds(report, log, reading)
    print_table(wording.worst_parts(report))
    statements = []
    if settings.customers:
        zone_of_contracts = zone if options.time_zone else settings.report_zone
        statements = statements_of_customers(
            log, settings, name=options.name, chosen=chosen, zone=zone_of_contracts, now=now
        )
    report = _with_runs(report, statements)
    _print_doubts(report, statements)
    return LogReports(report, statements)


def report_under_sla(options: LogOptions, settings: CfaConfig, sla: Sla, period_in: PeriodIn) -> LogReports:
    """Return the report of all tenants under one contract, and the statement of each. Raises ``ValueError``."""
    if options.objective:
        raise ValueError("an SLA has its own target; leave out --objective")
    now = time.time()
    config = _as_config(options)
    usual_zone = config.cfa.report_zone if options.time_zone else settings.report_zone
    zone = sla.time_zone or usual_zone
    chosen = period_in(zone)
    given = read_given_times(options, zone)
    reading = _read(options, config, now)
    log = _counted(reading, config, given, settings.customers)
    _require_one_service(sla, reading)
    period = chosen or default_period(log, sla.every, zone, now)
    _require_requests_in(period, reading)
    with spinner("Computing the report"):
        statements = asyncio.run(statements_of(log, list(contracts_of_tenants(log, sla, period)), settings, now))
    report = report_of_tenants(log, sla, config.collector.logs[0].part or "", statements)
    report = _with_notes(report, reading, config, given, now)
    # The options alone decide which requests have failed. Say so if a configured service's log has another rule.
    services = settings.inventory.services.values()
    if any(each.failure_rules[source] != log.failure_rule for each in services for source in each.logged_sources):
        typer.echo(wording.SETTINGS_IGNORED, err=True)
    report = _with_kinds(report, log, reading)
    print_table(wording.worst_tenants(report))
    statements = [each for each in statements if each.row.name != OTHER]
    report = _with_runs(report, statements)
    _print_doubts(report, statements=())  # the report has the tenants' own lines
    return LogReports(report, statements)


def _counted(
    reading: LogReading, config: Config, given: Sequence[GivenTime], customers: Sequence[Customer]
) -> CountedLog:
    (log,) = config.collector.logs
    parts = list(reading.judge.parts) if log.part else [WHOLE_LOG]
    require_known_parts(given, parts)
    watched = watched_time(reading.sums)
    of_customers = names_of({customer.name: customer for customer in customers})
    rule = failure_rule(log, tenants=[*reading.judge.parts, *of_customers])
    return CountedLog(
        service=log.service,
        parts=parts,
        sums=reading.sums,
        failure_rule=rule,
        unreadable=reading.unreadable,
        watched=watched,
        lost=reading.lost,
        given=given,
        real_parts=reading.real_parts,
    )


def _require_one_service(sla: Sla, reading: LogReading) -> None:
    """Refuse to add up logs that a combined contract may judge apart, since a busy service would hide a small one."""
    if sla.combined and (logs := reading.lost_lines.servers.side_by_side()):
        raise ValueError(
            f"the SLA {sla.name} is combined, so it judges each service by itself, but {join_first_names(logs)} may be "
            "the logs of several services, whose requests would be added up.\n"
            "If they are, give each service its log and a past in fivenines.yaml, and run: fivenines customers\n"
            "If they are the servers of one service, use an SLA without combined."
        )


def _require_requests_in(period: Period, reading: LogReading) -> None:
    if not any(period.start <= start < period.end for start in reading.sums.starts()):
        covered = covered_period(reading.sums, period.zone)
        raise ValueError(f"the logs have no request in {period.name}; they cover {covered}")


def _with_notes(report: Report, reading: LogReading, config: Config, given: Sequence[GivenTime], now: float) -> Report:
    """Print how the log's lines were counted and what may distort the figures, and add that to the report."""
    method = (*remarks(reading, report.span, config.cfa.report_zone, now), *describe_given(given, report.span))
    missing = (*caveats(reading, report.span), *report.missing)
    for note in (*method, *missing):
        typer.echo(note, err=True)
    accounting = (account_in_sentences(reading), *map(wording.without_options, method), *report.accounting)
    return replace(report, accounting=accounting, missing=tuple(map(wording.without_options, missing)))


def _print_doubts(report: Report, statements: Sequence[Statement]) -> None:
    """Print each gap and each unknown time once, although the customers' statements may have another name for the service."""
    lines = [*report.uptime, *(line for each in statements for line in each.report.single_lines)]
    gaps = union(gap for line in lines for gap in shared_gaps(line))
    left_out = union(gap for line in lines for gap in line.left_out_gaps)
    for text in gaps_with_options(lines[-1].about.service, gaps, report.time_zone, left_out):
        typer.echo(text, err=True)
    for name, own in gaps_by_name(lines).items():
        if parse_part(name):
            typer.echo("\n".join(gaps_with_options(name, own, report.time_zone, left_out)), err=True)
    undecided = (line for line in (*report.uptime, *report.parts) if line.uptime_verdict == "not_enough_watched")
    open_lines = (*undecided, *(line for line in lines if line.is_unknown_decisive))
    unknown = list({time for line in open_lines for time in line.unknown})
    for text in unknown_with_options(lines[-1].about.service, unknown, report.time_zone):
        typer.echo(text, err=True)


def _with_runs(report: Report, statements: Sequence[Statement]) -> Report:
    """Print which runs of failures make the statements doubtful, and add that to the operator's report."""
    notes = list(run_notes([each.row for each in statements]))
    for note in notes:
        typer.echo(note, err=True)
    return replace(report, missing=(*report.missing, *notes))


def _with_kinds(report: Report, log: CountedLog, reading: LogReading) -> Report:
    """Print the hosts, routes and user agents with most of the downtime, and add them to the operator's report."""
    report = replace(report, failing_kinds=tuple(failing_kinds(log, reading.kinds, report.span)))
    if report.failing_kinds:
        # The name goes last, or one long user agent would make every row too wide.
        rows = [(*numbers, name) for name, *numbers in kind_wording.table(report)]
        typer.echo("\n".join(["", *align_columns(rows)]), err=True)
    return report


def _as_config(options: LogOptions) -> Config:
    """Return the options as a configuration with one service. Its log is "pushed": this command reads the files."""
    clients = {
        "log": "pushed",
        "format": options.log_format,
        "skip": options.skip,
        "part": options.part and options.part.replace("-", "_"),
        "part_pattern": options.part_pattern,
        "parts_max": HIGHEST_PARTS_MAX,
        "excluded": options.excluded or None,
        "bad": options.bad or None,
        "good": options.good or None,
        "fails_after": f"{options.fails_after.seconds()}s" if options.fails_after else None,
    }
    service = {"clients": clients, "objective": options.objective}
    settings = {"time_zone": options.time_zone or "UTC", "services": {options.name or wording.UNNAMED_SERVICE: service}}
    try:
        return parse(json.dumps(settings), "")
    except ConfigError as error:
        # The user wrote no file, so a prefix such as ".:1: services.api.clients.skip: " is cut off each line.
        raise ValueError(re.sub(r"(?m)^\S+ (services\S+ )?", "", str(error))) from None


def _read(options: LogOptions, config: Config, now: float) -> LogReading:
    (log,) = config.collector.logs
    try:
        files = find_files(options.files)
        new_reading = partial(LogReading, log, ZoneInfo(config.cfa.report_zone), files)
        reading = new_reading()
        with progress_bar("Reading the logs") as show_progress:
            reading.read(now, show_progress)
        if overlaps := list(reading.overlap_finder.find()):
            _require_no_pipe(files.paths, overlaps[0])
            reading = new_reading(overlaps)
            with progress_bar("Reading the logs again, without repeated lines") as show_progress:
                reading.read(now, show_progress)
    except LogFileError as error:
        raise ValueError(str(error)) from error
    typer.echo("\n".join(account_of_lines(reading)), err=True)
    return reading


def _require_no_pipe(paths: Sequence[Path], overlap: Overlap) -> None:
    if not all(map(can_be_read_again, paths)):
        raise ValueError(
            f"{overlap.path} repeats {overlap.requests:,} lines of {overlap.original}. To count them once, all logs are "
            "read twice, which a pipe does not allow. Save its lines in a file, and name that."
        )
