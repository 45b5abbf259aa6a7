"""The option ``--log`` of ``fivenines report``: read access logs, say what they hold, and return their report (shell).

The options are first turned into a made-up configuration with one service, which is called ``config`` here, so that the
lines are judged as the collector would judge them. ``settings`` is the user's real configuration, which supplies the
customers and their contracts. ``given`` has the times of ``--downtime`` and ``--idle``.

Each ``_with_…`` function prints notes on standard error, and returns the report with the same notes added. The report
keeps notes on its method in ``accounting``, and warnings about its figures in ``missing``.
"""

import asyncio
import json
import re
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple
from zoneinfo import ZoneInfo

import typer

from cfa.config import CfaConfig
from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from cfa.reports.rendering import route_wording
from collector.config.log_wording import failure_rule
from collector.config.selector import format_matchers
from collector.logs.files import LogFileError, find_files
from collector.logs.judging import NO_TIME_LIMIT
from collector.logs.reader import ValidTimes
from fivenines.commands.display.run_notes import run_notes
from fivenines.commands.reporting.contracts_of_logs import print_table, statements_of_customers
from fivenines.commands.reporting.given_times import (
    describe_given,
    gaps_with_options,
    read_given_times,
    require_known_parts,
)
from fivenines.commands.reporting.log_options import LogOptions
from fivenines.commands.shared.progress import progress_bar, spinner
from fivenines.commands.shared.route_lines import route_lines
from fivenines.config import Config, ConfigError, parse
from fivenines.config.customers import names_of
from fivenines.discovery.log_doubts import health_checks_in
from fivenines.discovery.log_sample import LogSample
from fivenines.log_report import wording
from fivenines.log_report.building import build_report, covered_period
from fivenines.log_report.counted_log import WHOLE_LOG, CountedLog, Statement
from fivenines.log_report.line_account import account_in_sentences, account_of_lines, caveats, remarks
from fivenines.log_report.reading import LogReading
from fivenines.log_report.record import GivenTime, watched_time
from fivenines.log_report.refusal.excerpt import Excerpt
from fivenines.log_report.remedies import HEALTH_CHECKS_HARM
from fivenines.log_report.resting import what_results_rest_on
from fivenines.log_report.statements import statements_of
from fivenines.log_report.tenants import contracts_of_tenants, report_of_tenants
from fivenines.log_report.terms import default_period
from fivenines_core.model.contracts import Customer, Sla
from fivenines_core.model.gap_wording import named_gaps
from fivenines_core.model.spans import union
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX, OTHER


class LogReports(NamedTuple):
    """The operator's report, and what can be passed on to each tenant or customer."""

    report: Report
    statements: Sequence[Statement]


def report_of_logs(options: LogOptions, settings: CfaConfig, period_in: Callable[[str], Period | None]) -> LogReports:
    """Return the usual report, and the statements of any customers in the ``settings``. Raises ``ValueError``.

    ``period_in`` gives the chosen period in a time zone, if any.
    """
    now = time.time()
    config = _as_config(options)
    zone = config.cfa.report_zone
    chosen = period_in(zone)
    given = read_given_times(options, zone)
    reading = _read(options, config, chosen, now)
    log = _counted(reading, config, given, settings.customers)
    period = chosen or covered_period(reading.sums, zone)
    _require_requests_in(period, reading)
    with spinner("Computing the report"):
        report = asyncio.run(build_report(config.cfa, reading.judge.parts, reading.sums, period, now, given=given))
    report = _with_notes(report, reading, config, given, now)
    report = _with_routes(report, reading)
    print_table(wording.worst_parts(report))
    if not settings.customers:
        report = _with_doubtful_kinds(report, [], reading, log)
        _print_gaps(report, [])
        return LogReports(report, [])
    zone_of_contracts = zone if options.time_zone else settings.report_zone
    statements = statements_of_customers(
        log, settings, name=options.name, chosen=chosen, zone=zone_of_contracts, now=now
    )
    report = _with_doubtful_kinds(report, statements, reading, log)
    report = _with_runs(report, statements)
    _print_gaps(report, statements)
    return LogReports(report, statements)


def report_under_sla(
    options: LogOptions, settings: CfaConfig, sla: Sla, period_in: Callable[[str], Period | None]
) -> LogReports:
    """Return the report of all tenants under one contract, and the statement of each. Raises ``ValueError``."""
    if options.objective:
        raise ValueError("an SLA has its own target; leave out --objective")
    now = time.time()
    config = _as_config(options)
    usual_zone = config.cfa.report_zone if options.time_zone else settings.report_zone
    zone = sla.time_zone or usual_zone
    chosen = period_in(zone)
    given = read_given_times(options, zone)
    reading = _read(options, config, chosen, now)
    log = _counted(reading, config, given, settings.customers)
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
    report = _with_routes(report, reading)
    print_table(wording.worst_tenants(report))
    of_tenants = [each for each in statements if each.row.name != OTHER]
    report = _with_doubtful_kinds(report, [], reading, log)
    report = _with_runs(report, of_tenants)
    _print_gaps(report, [])
    return LogReports(report, of_tenants)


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
        given=given,
        real_parts=reading.real_parts,
    )


def _require_requests_in(period: Period, reading: LogReading) -> None:
    if not any(period.start <= start < period.end for start in reading.sums.starts()):
        covered = covered_period(reading.sums, period.zone)
        raise ValueError(f"the logs have no request in {period.name}; they cover {covered}")


def _with_notes(report: Report, reading: LogReading, config: Config, given: Sequence[GivenTime], now: float) -> Report:
    """Print how the log's lines were counted and what may distort the figures, and add that to the report."""
    method = (*remarks(reading, report.span, config.cfa.report_zone, now), *describe_given(given, report.span))
    missing = (*caveats(reading, report.span), *_counted_health_checks(reading, config, now), *report.missing)
    for note in (*method, *missing):
        typer.echo(note, err=True)
    return replace(report, accounting=(account_in_sentences(reading), *method, *report.accounting), missing=missing)


def _with_doubtful_kinds(
    report: Report, statements: Sequence[Statement], reading: LogReading, log: CountedLog
) -> Report:
    """Print a note if a missed verdict or a credit rests mostly on one doubtful kind of request, and add it.

    The route of a suspected robot gets no such note, because :func:`_with_routes` has pointed it out.
    """
    robot = report.failing_routes.robot if report.failing_routes else None
    reports = [report, *(each.report for each in statements)]
    notes = what_results_rest_on(reports, reading.kinds, log, robot.matcher if robot else None)
    return _with_printed(report, list(notes))


def _with_runs(report: Report, statements: Sequence[Statement]) -> Report:
    """Print the runs of failures that make statements doubtful, and add them to the operator's report."""
    return _with_printed(report, list(run_notes([each.row for each in statements])))


def _with_printed(report: Report, notes: Sequence[str]) -> Report:
    for note in notes:
        typer.echo(note, err=True)
    return replace(report, missing=(*report.missing, *notes))


def _print_gaps(report: Report, statements: Sequence[Statement]) -> None:
    """Print each gap once, although the customers' statements may have another name for the service."""
    lines = [*report.uptime, *(line for each in statements for line in each.report.single_lines)]
    gaps = union(gap for line in lines for gap in named_gaps(line))
    left_out = union(gap for line in lines for gap in line.left_out_gaps)
    for text in gaps_with_options(lines[-1].about.service, gaps, report.time_zone, left_out):
        typer.echo(text, err=True)


def _with_routes(report: Report, reading: LogReading) -> Report:
    """Print the routes with most failures, and add them to the operator's report."""
    routes = reading.routes.result()
    if routes is None:
        return report
    typer.echo("\n".join(["", *route_lines(routes)]), err=True)
    if routes.robot:
        typer.echo(f"{route_wording.FOR_A_REPORT}\n  {route_wording.option(routes.robot)}", err=True)
    return replace(report, failing_routes=routes)


def _counted_health_checks(reading: LogReading, config: Config, now: float) -> Iterator[str]:
    sample = LogSample(config.collector.logs[0], NO_TIME_LIMIT)
    for block in reading.samples:
        sample.add([block.text], Excerpt("a sample", ValidTimes(now), heading=block.header))
    for matcher in health_checks_in(sample):
        option = f"--excluded '{format_matchers((matcher,))}'"
        yield f"Health checks count as requests, and {HEALTH_CHECKS_HARM}. Leave them out with {option}."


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


def _read(options: LogOptions, config: Config, chosen: Period | None, now: float) -> LogReading:
    (log,) = config.collector.logs
    try:
        with progress_bar("Reading the logs") as show_progress:
            reading = LogReading(log, ZoneInfo(config.cfa.report_zone), find_files(options.files), chosen)
            reading.read(now, show_progress)
    except LogFileError as error:
        raise ValueError(str(error)) from error
    typer.echo("\n".join(account_of_lines(reading)), err=True)
    return reading
