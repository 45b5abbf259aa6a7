"""The command ``fivenines report``: write, and optionally send, the availability report of a period (shell)."""

import asyncio
import tempfile
import time
from pathlib import Path
from typing import Annotated

import typer

from cfa.reports.model import Report
from cfa.reports.period import Period
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.options import REGION, ConfigOption, RegionOption, fail, load_effective_config
from fivenines.commands.progress import spinner
from fivenines.config import Config


def report(
    week: Annotated[
        str | None,
        typer.Option(
            "--week",
            help="A week such as 2026-W47, a month such as 2026-11, or a day such as 2026-11-16. Default: the last complete week.",
        ),
    ] = None,
    formats: Annotated[
        list[str] | None,
        typer.Option("--format", help="One or more of html,pdf,xlsx,csv,json,parquet. Default: html,csv."),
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
    send: Annotated[
        bool, typer.Option("--send", help="Also send the report now to the recipients in report.to.")
    ] = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Write an availability report for a week, a month or a day.

    The report shows how available each service was to its customers.

    Example: fivenines report --format html,csv --out reports
    """
    from cfa.reports.files import check_formats  # noqa: PLC0415

    settings = load_effective_config(config)
    format_names = " ".join(formats or ["html,csv"]).lower().replace(",", " ").split()
    if send and not (settings.cfa.report and settings.cfa.report.to):
        fail("fivenines report: --send needs receivers. Add report: {to: [boss@example.org]} to the configuration.")
    try:
        check_formats(format_names)
        availability_report = _load_report(settings, week, history)
    except (ValueError, OSError) as error:
        fail(f"fivenines report: {error}")
    _write_files(availability_report, format_names, out or Path("reports", REGION.get() or ""))
    if send and not asyncio.run(_send(settings, availability_report)):
        raise typer.Exit(1)


def _load_report(settings: Config, week: str | None, history: str | None) -> Report:
    from cfa.reports.files import fetch_report  # noqa: PLC0415

    zone = settings.cfa.report_zone
    period = Period.parse(week, zone) if week is not None else Period.last_week(time.time(), zone)
    with spinner(f"Reading the ledger for {period.name}"):
        if history is not None:
            content = _from_history(settings, history, period.name)
        else:
            headers = AlarmEngineClient.from_config(settings.cfa).headers
            content = asyncio.run(fetch_report(f"http://{settings.cfa.host}:{settings.cfa.port}", period.name, headers))
    has_results = content.figures or any(total.n for total in content.totals)
    if week is None and not has_results and settings.cfa.inventory.expects_results:
        fail(_no_results_message(period, Period.week_of(time.time(), zone)))
    return content


def _write_files(content: Report, formats: list[str], out: Path) -> None:
    from cfa.reports.files import write_report  # noqa: PLC0415
    from cfa.reports.layout import counted_until, one_line_summary  # noqa: PLC0415

    try:
        with spinner(f"Writing {', '.join(formats)}"):
            paths = write_report(content, formats, out.expanduser())
    except OSError as error:
        fail(f"fivenines report: {out} cannot be written ({error.strerror}): name another folder with --out")
    typer.echo(f"{content.span}{': provisional' if content.provisional else ''}{counted_until(content)}", err=True)
    typer.echo(one_line_summary(content), err=True)
    for path in paths:
        typer.echo(path)


async def _send(settings: Config, content: Report) -> bool:
    """Send the report and return True if every recipient got it. The scheduled weekly delivery is not affected."""
    from cfa.reports.jobs import save_edition  # noqa: PLC0415
    from cfa.reports.receivers import deliver, list_receivers  # noqa: PLC0415

    errors: dict[str, Exception | None] = {}
    with tempfile.TemporaryDirectory() as folder, spinner("Sending"):
        edition = save_edition(settings.cfa, content, Path(folder))
        for receiver, names in list_receivers(settings.cfa):
            errors |= dict.fromkeys(names) | await deliver(edition, Path(folder), receiver, names, time.time())
    for name, error in errors.items():
        typer.echo(f"Sent to {name}" if error is None else f"Not sent to {name}: {error}", err=True)
    return not any(errors.values())


def _no_results_message(last: Period, current: Period) -> str:
    return (
        f"fivenines report: the last complete week, {last}, has no results.\n"
        f"The running week so far: fivenines report --week {current.name}\n"
        "(five-minute intervals are in it as soon as they are over, and final 10 to 15 minutes later)"
    )


def _from_history(settings: Config, address: str, week: str) -> Report:
    from collector.history.store import open_store  # noqa: PLC0415
    from fivenines.commands.history_report import build_history_report  # noqa: PLC0415

    history = settings.collector.history
    store = open_store(address, endpoint_url=history.endpoint_url, region=history.region)
    return asyncio.run(build_history_report(settings.cfa, store, week))
