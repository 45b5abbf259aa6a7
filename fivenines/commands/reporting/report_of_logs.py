"""The option ``--log`` of ``fivenines report``: read access logs, say what they hold, and return their report (shell)."""

import asyncio
import json
import re
import time
from collections.abc import Callable, Iterator
from zoneinfo import ZoneInfo

import typer

from cfa.reports.model.period import Period
from cfa.reports.model.report import Report
from collector.config.selector import format_matchers
from collector.logs.files import LogFileError, find_files
from collector.logs.judging import NO_TIME_LIMIT, Judge
from collector.logs.parsing import LogParser, formats_for
from fivenines.commands.reporting.log_options import LogOptions
from fivenines.commands.shared.output import align_columns
from fivenines.commands.shared.progress import progress_bar, spinner
from fivenines.config import Config, ConfigError, parse
from fivenines.discovery.log_doubts import health_checks_in
from fivenines.discovery.log_sample import LogSample
from fivenines.log_report import wording
from fivenines.log_report.building import build_report, covered_period
from fivenines.log_report.line_account import account_of_lines, caveats
from fivenines.log_report.reading import LogReading
from fivenines.log_report.remedies import HEALTH_CHECKS_HARM
from fivenines_core.wire.traffic import HIGHEST_PARTS_MAX


def report_of_logs(options: LogOptions, period_in: Callable[[str], Period | None]) -> Report:
    """Return the report. ``period_in`` gives the chosen period in a time zone, if any. Raises ``ValueError``."""
    now = time.time()
    config = _as_config(options)
    zone = config.cfa.report_zone
    chosen = period_in(zone)
    reading = _read(options, config, now)
    typer.echo("\n".join(account_of_lines(reading)), err=True)
    covered = covered_period(reading.sums, zone)
    period = chosen or covered
    if not any(period.start <= start < period.end for start in reading.sums.starts()):
        raise ValueError(f"the logs have no request in {period.name}; they cover {covered}")
    for caveat in (*caveats(reading, period, now), *_counted_health_checks(reading, config, now)):
        typer.echo(caveat, err=True)
    with spinner("Computing the report"):
        report = asyncio.run(build_report(config.cfa, reading.judge.parts, reading.sums, period, now))
    for note in report.missing:
        typer.echo(note, err=True)
    if table := align_columns(wording.worst_parts(report)):
        typer.echo("\n".join(["", *table, ""]), err=True)
    return report


def _counted_health_checks(reading: LogReading, config: Config, now: float) -> Iterator[str]:
    sample = LogSample(config.collector.logs[0], NO_TIME_LIMIT)
    sample.add("".join(reading.samples), now)
    for matcher in health_checks_in(sample):
        option = f"--excluded '{format_matchers((matcher,))}'"
        yield f"Health checks count as requests, and {HEALTH_CHECKS_HARM}. Leave them out with {option}."


def _as_config(options: LogOptions) -> Config:
    """Return a configuration with one service, to which this command gives the lines."""
    clients = {
        "log": "pushed",
        "format": options.log_format,
        "part": options.part and options.part.replace("-", "_"),
        "part_pattern": options.part_pattern,
        "parts_max": HIGHEST_PARTS_MAX,
        "excluded": options.excluded or None,
    }
    service = {"clients": clients, "objective": options.objective}
    settings = {"time_zone": options.time_zone or "UTC", "services": {options.name or "service": service}}
    try:
        return parse(json.dumps(settings), "")
    except ConfigError as error:
        raise ValueError(re.sub(r"(?m)^\S+ (services\S+ )?", "", str(error))) from None


def _read(options: LogOptions, config: Config, now: float) -> LogReading:
    (log,) = config.collector.logs
    judge = Judge(log, ZoneInfo(config.cfa.report_zone))
    reading = LogReading(LogParser(judge.fields, formats_for(log.format)), judge)
    try:
        with progress_bar("Reading the logs") as show_progress:
            reading.read(find_files(options.files), now, show_progress)
    except LogFileError as error:
        raise ValueError(str(error)) from error
    return reading
