"""The command ``fivenines report``: write, and optionally send, the availability report of a period (shell)."""

import asyncio
import tempfile
import time
from collections.abc import Callable
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.reports.model.period import SEALED_SECONDS, Period
from cfa.reports.model.report import Report
from cfa.reports.publishing.schedule import period_at
from fivenines.commands.reporting import log_options, period_options
from fivenines.commands.shared.flag_kinds import names_option, warn
from fivenines.commands.shared.gap_commands import events_with_commands
from fivenines.commands.shared.options import REGION, ConfigOption, RegionOption, fail, load_effective_config
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.progress import spinner
from fivenines.commands.shared.unknown_commands import unknown_with_commands
from fivenines.commands.shared.writing import writing_to
from fivenines.config import Config
from fivenines.config.status_pages import name_problem, part_doubt
from fivenines_core.model.gap_wording import MAX_NAMED, gaps_by_name, left_out_by_service, time_range
from fivenines_core.model.listening import listener_url
from fivenines_core.model.part_name import counted_form
from fivenines_core.model.plain_text import one_line
from fivenines_core.model.unknown_events import blocking_times
lazy from cfa.reports.generating.fetching import Query, fetch_report
lazy from cfa.reports.generating.files import check_formats
lazy from cfa.reports.jobs import save_edition
lazy from cfa.reports.publishing.receivers import deliver, list_receivers
lazy from cfa.reports.publishing.saving import save_files
lazy from cfa.reports.rendering.layout import counted_until, one_line_summary
lazy from collector.history.storage import open_storage
lazy from fivenines.clients.alarm_engine import AlarmEngineClient
lazy from fivenines.commands.reporting.command_of_service import print_commands_of_services
lazy from fivenines.commands.reporting.contracts_of_logs import load_contracts, named_sla
lazy from fivenines.commands.reporting.history_report import build_history_report
lazy from fivenines.commands.reporting.report_of_logs import report_of_logs, report_under_sla
lazy from fivenines.log_report.statement_files import safe_name, write_statements
lazy from fivenines.log_report.wording import downtime_and_divisor

ServicesOption = Annotated[
    list[str] | None, names_option("--service", "Limit the report to these services, or to parts such as api/acme.")
]
GroupOption = Annotated[
    str | None,
    typer.Option("--group", metavar="TITLE", help="Limit the report to a group's services, as at the period's end."),
]
PublicOption = Annotated[
    bool,
    typer.Option("--public", help="With --service, write a report for customers: no notes, responses or addresses."),
]
ChoiceOption = Annotated[
    str | None,
    typer.Option("--report", help="A configured report, by its title or its number from 1. Default: the full report."),
]


def report(
    context: typer.Context,
    further_logs: log_options.FurtherLogs = None,
    *,
    week: period_options.WeekOption = None,
    month: period_options.MonthOption = None,
    quarter: period_options.QuarterOption = None,
    year: period_options.YearOption = None,
    first_day: period_options.FromOption = None,
    last_day: period_options.ToOption = None,
    services: ServicesOption = None,
    group: GroupOption = None,
    public: PublicOption = False,
    choice: ChoiceOption = None,
    formats: Annotated[
        list[str] | None, names_option("--format", "One or more of html,pdf,xlsx,csv,json,parquet. Default: html,csv.")
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option("--out", help="The folder to write to. Default: reports, or reports/REGION with --region."),
    ] = None,
    history: Annotated[
        str | None,
        typer.Option(
            "--history",
            help="Read this long-term history (s3://BUCKET/PREFIX, file:///PATH or a path) instead of a running collector. Leaves out incidents.",
        ),
    ] = None,
    send: Annotated[bool, typer.Option("--send", help="Also send the report now to its recipients.")] = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
    log: log_options.LogOption = None,
    part: log_options.PartOption = None,
    part_pattern: log_options.PartPatternOption = None,
    excluded: log_options.ExcludedOption = None,
    bad: log_options.BadOption = None,
    good: log_options.GoodOption = None,
    fails_after: log_options.FailsAfterOption = None,
    log_format: log_options.LogFormatOption = None,
    skip: log_options.SkipOption = None,
    name: log_options.NameOption = None,
    objective: log_options.ObjectiveOption = None,
    sla: log_options.SlaOption = None,
    downtime: log_options.DowntimeOption = None,
    idle: log_options.IdleOption = None,
    vouch: log_options.VouchOption = None,
    time_zone: log_options.TimeZoneOption = None,
) -> None:
    """Write an availability report for a week, a month or a day.

    The report shows how available each service was to its customers. It may also cover a quarter, a year or any days.

    Example: fivenines report --format html,csv --out reports

    Example: fivenines report --from 2026-11-15 --to 2026-12-14

    Example: fivenines report --log '/var/log/nginx/access.log*' --part host

    Example: fivenines report --log 'access.log*' --part host --sla premium

    Example: fivenines report --log 'access.log*' --downtime '2026-12-22 10:15 to 11:40'
    """
    format_names = " ".join(formats or ["html", "csv"]).lower().split()
    # The period depends on the report's time zone, which is not known yet. ``period_in(zone)`` parses it later.
    period_in = partial(
        period_options.parse_period,
        {"week": week, "month": month, "quarter": quarter, "year": year},
        first_day,
        last_day,
    )
    of_logs = log_options.LogOptions(
        files=[*(log or ()), *(further_logs or ())],
        part=part,
        part_pattern=part_pattern,
        excluded=excluded,
        bad=bad,
        good=good,
        fails_after=fails_after,
        log_format=log_format,
        skip=skip,
        name=name,
        objective=objective,
        sla=sla,
        downtime=downtime,
        idle=idle,
        vouch=vouch,
        time_zone=time_zone,
    )
    if group is not None and any((services, public, choice, send, log)):
        fail("fivenines report: --group cannot be combined with --service, --public, --report, --send or --log")
    if log:
        if any((services, public, choice, history, send)):
            fail(
                "fivenines report: --log uses no configuration except contracts; leave out --service, --public, --report, --history and --send"
            )
        _write_report_of_logs(context, of_logs, config, period_in, format_names, out or Path("reports"))
        return
    _refuse_options_of_logs(of_logs)
    settings = load_effective_config(config)
    is_on_demand = bool(services) or public
    if is_on_demand and (send or choice is not None):
        fail("fivenines report: --report and --send are for configured reports; leave out --service and --public")
    with exit_on(ValueError, OSError, prefix="fivenines report"):
        if group is not None:
            chosen = settings.cfa.default_report.model_copy(update={"group": group})
        elif is_on_demand:
            chosen = _report_on_demand(settings.cfa, services or [], public=public)
        else:
            chosen = _choose_report(settings.cfa, choice, send=send)
        check_formats(format_names)
        period = period_in(chosen.time_zone)
        content = _load_report(settings, chosen, period, history, services or [])
    folder = out or Path("reports", REGION.get() or "")
    _print_doubts_and_records(content)
    _write_files(content, chosen.key, format_names, folder, settings.cfa.supplier.logo_file)
    if send and not asyncio.run(_send(settings, chosen, content)):
        raise typer.Exit(1)


def _write_report_of_logs(
    context: typer.Context,
    options: log_options.LogOptions,
    config: Path | None,
    period_in: Callable[[str], Period | None],
    formats: list[str],
    out: Path,
) -> None:
    key = options.name or "log"  # it becomes part of the files' names
    with exit_on(ValueError, OSError, prefix="fivenines report"):
        check_formats(formats)
        settings = load_contracts(config, is_needed=config is not None or options.sla is not None)
        if options.sla is None:
            content, statements = report_of_logs(options, settings.cfa, period_in)
            statement_formats = ["html", "xlsx", *(each for each in formats if each in ("pdf", "json"))]
        else:
            content, statements = report_under_sla(options, settings.cfa, named_sla(options.sla, settings), period_in)
            statement_formats = ["xlsx"] if "xlsx" in formats else []
            key = f"{key}-{safe_name(options.sla)}"
    _write_files(content, key, formats, out, basis=downtime_and_divisor(content))
    if statements and statement_formats:
        folder = out.expanduser() / f"statements-{key}"
        with writing_to("report", folder), spinner("Writing the statements"):
            write_statements(statements, statement_formats, folder, settings.cfa.supplier.logo_file)
        typer.echo(f"The statements are in {folder}", err=True)
    if options.sla is None:
        print_commands_of_services(context, settings, options.name)


def _refuse_options_of_logs(options: log_options.LogOptions) -> None:
    if options.files:
        fail(
            f"fivenines report: unexpected argument {options.files[0]}; write --week before a period, or --log before a log"
        )
    for name, value in asdict(options).items():
        if name in ("downtime", "idle", "vouch") and value:
            fail(f"fivenines report: --{name} needs --log. Otherwise, record the time first: fivenines downtime --help")
        if value:
            fail(f"fivenines report: --{name.replace('_', '-')} needs --log")


def _report_on_demand(cfa: CfaConfig, services: list[str], *, public: bool) -> ReportConfig:
    """Return the settings for a report of these services and parts, or raise ``ValueError``."""
    if not services:
        raise ValueError("a public report must name what its readers may see; add --service NAME")
    names = tuple(map(counted_form, services))
    for name in names:
        if problem := name_problem(name, cfa.inventory):
            raise ValueError(problem)
        if doubt := part_doubt(name, cfa.inventory):
            warn("--service", doubt)
    return cfa.default_report.model_copy(update={"only": names, "public": public})


def _choose_report(cfa: CfaConfig, choice: str | None, *, send: bool) -> ReportConfig:
    """Return the report that ``--report`` names. Raise ``ValueError`` unless exactly one fits.

    Without that option, return the default report, or with ``send`` the configured full report that has recipients.
    """
    if choice is None and not send:
        return cfa.default_report
    numbered = {str(number): each for number, each in enumerate(cfa.all_reports, 1)}
    if choice is None:
        # ``content`` is set for a public report and for one of only some services, which must be chosen explicitly.
        found = [each for each in cfa.all_reports if each.to and not each.content]
    else:
        found = [each for number, each in numbered.items() if choice == number or _has_title(each, choice)]
    if send and not any(each.to for each in found or cfa.all_reports):
        raise ValueError("--send needs receivers. Add report: {to: [boss@example.org]} to the configuration.")
    if len(found) != 1:
        lines = "".join(
            f"\n  --report {number}  {each.heading or ', '.join(each.only) or 'all services'}, every {each.every}"
            for number, each in numbered.items()
        )
        raise ValueError(f"choose one report:{lines}" if lines else "no report is configured; leave out --report")
    return found[0]


def _has_title(report: ReportConfig, title: str) -> bool:
    return bool(title) and report.heading.casefold() == title.casefold()


def _last_final_period(chosen: ReportConfig) -> Period:
    """Return the last period whose counts are final, which they are ``SEALED_SECONDS`` after its end at the latest."""
    first_unfinished = period_at(chosen, time.time() - SEALED_SECONDS)
    return period_at(chosen, first_unfinished.start - 1)


def _load_report(
    settings: Config, chosen: ReportConfig, given: Period | None, history: str | None, services: list[str]
) -> Report:
    """Return the report of the ``given`` period, or else of the last final one.

    If the latter unexpectedly has no results, as in a new installation, exit and suggest the running period instead.
    """
    period = given or _last_final_period(chosen)
    with spinner(f"Reading the ledger for {period.name}"):
        if history is not None:
            content = _from_history(settings, history, chosen, period)
        else:
            content = _from_engine(settings.cfa, chosen, period, services)
    has_results = content.figures or any(total.n for total in content.totals)
    may_be_empty = chosen.public or content.named_parts or not settings.cfa.inventory.expects_results
    if given is None and not has_results and not may_be_empty:
        fail(_no_results_message(chosen.unit, period, period_at(chosen, time.time())))
    return content


def _from_engine(cfa: CfaConfig, chosen: ReportConfig, period: Period, services: list[str]) -> Report:
    """Fetch the report of the ``services`` as they were typed, or else the chosen one."""
    url, headers = listener_url(cfa.host, cfa.port), AlarmEngineClient.from_config(cfa).headers
    is_configured = chosen in cfa.all_reports
    query: Query
    if services:
        query = {"service": services, "public": "true" if chosen.public else "false"}
    elif chosen.group is not None and not is_configured:
        query = {"group": chosen.group}
    else:
        # "week" is the id of the default report, which has all services.
        path = "/v1/report" if chosen.id == "week" else f"/v1/report/scheduled/{chosen.id}"
        return asyncio.run(fetch_report(url, period.name, headers, path=path))
    return asyncio.run(fetch_report(url, period.name, headers, query=query))


def _print_doubts_and_records(content: Report) -> None:
    blocking = {each for line in content.uptime for each in blocking_times(line)}
    for line in unknown_with_commands(blocking, content.time_zone):
        typer.echo(line, err=True)
    for line in events_with_commands(
        gaps_by_name(content.single_lines), left_out_by_service(content.single_lines), content.time_zone
    ):
        typer.echo(line, err=True)
    recorded = [row for row in content.downtime if row.kind == "recorded"]
    for row in recorded[:MAX_NAMED]:
        times = time_range((row.began_at, row.ended_at), content.time_zone)
        typer.echo(one_line(f"Recorded as downtime for {row.service}: {times}."), err=True)
    if rest := recorded[MAX_NAMED:]:
        typer.echo(f"and {len(rest):,} more: fivenines downtime list", err=True)


def _write_files(
    content: Report, key: str, formats: list[str], out: Path, logo_file: Path | None = None, basis: str = ""
) -> None:
    """Save a report, and print its summary and the paths of its files.

    ``key`` is the part of the files' names that sets this report apart from others. ``basis`` is appended to the
    summary, and says what the uptime follows from, such as "down 3 min in 12 d of watched time".
    """
    with writing_to("report", out.expanduser()), spinner(f"Writing {', '.join(formats)}"):
        names = save_files(content, key, formats, out.expanduser(), logo_file=logo_file)
    typer.echo(f"{content.span}{': provisional' if content.provisional else ''}{counted_until(content)}", err=True)
    typer.echo("; ".join(filter(None, (one_line_summary(content), basis))), err=True)
    for name in names:
        typer.echo(out.expanduser() / name)


async def _send(settings: Config, chosen: ReportConfig, content: Report) -> bool:
    """Send the report and return True if every recipient got it. The scheduled delivery is not affected."""
    errors: dict[str, Exception | None] = {}
    with tempfile.TemporaryDirectory() as folder, spinner("Sending"):
        edition = save_edition(chosen, content, Path(folder), logo_file=settings.cfa.supplier.logo_file)
        for receiver, names in list_receivers(settings.cfa, chosen):
            failures = await deliver(edition, Path(folder), receiver, names, time.time())
            errors |= dict.fromkeys(names) | failures  # a name that keeps None was reached
    for name, error in errors.items():
        typer.echo(f"Sent to {name}" if error is None else f"Not sent to {name}: {error}", err=True)
    return not any(errors.values())


def _no_results_message(unit: str, last: Period, current: Period) -> str:
    return (
        f"fivenines report: the last complete {unit}, {last}, has no results.\n"
        f"The running {unit} so far: fivenines report --{unit} {current.name}"
    )


def _from_history(settings: Config, address: str, chosen: ReportConfig, period: Period) -> Report:
    history = settings.collector.history
    storage = open_storage(address, endpoint_url=history.endpoint_url, region=history.region)
    return asyncio.run(build_history_report(settings.cfa, storage, chosen, period))
