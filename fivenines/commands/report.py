"""``fivenines report``: the report of a week, a month or a day (shell)."""

import asyncio
import time
from pathlib import Path
from typing import Annotated

import typer

from cfa.report.figures import Report
from cfa.report.period import Period
from fivenines.clients.judgement import JudgementClient
from fivenines.commands.options import ConfigOption, fail, resolved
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
        typer.Option("--format", help="html, csv, json; repeated, or separated by commas. Default: html,csv."),
    ] = None,
    out: Annotated[Path, typer.Option("--out", help="The folder to write to.")] = Path("reports"),
    history: Annotated[
        str | None,
        typer.Option(
            "--history",
            help="Read this history (s3://BUCKET/PREFIX, file:///PATH or a path) instead of a running collector. Leaves out incidents.",
        ),
    ] = None,
    config: ConfigOption = None,
) -> None:
    """Write the report of a week: how available each service was to its customers.

    Example: fivenines report --format html,csv --out reports
    """
    from cfa.report.files import check_formats, fetch_report, write_report  # noqa: PLC0415

    settings = resolved(config)
    wanted = " ".join(formats or ["html,csv"]).lower().replace(",", " ").split()
    try:
        check_formats(wanted)
        period = Period.parse(week) if week is not None else Period.last_week(time.time())
        if history is not None:
            found = _from_history(settings, history, period.name)
        else:
            headers = JudgementClient.of(settings.cfa).headers
            found = asyncio.run(fetch_report(f"http://{settings.cfa.host}:{settings.cfa.port}", period.name, headers))
        if week is None and not found.figures:
            fail(_nothing_yet(period, Period.week_of(time.time())))
    except (ValueError, OSError) as error:
        fail(f"fivenines report: {error}")
    try:
        paths = write_report(found, wanted, out.expanduser())
    except OSError as error:
        fail(f"fivenines report: {out} cannot be written ({error.strerror}): name another folder with --out")
    typer.echo(f"{period}{': provisional' if found.provisional else ''}", err=True)
    for path in paths:
        typer.echo(path)


def _nothing_yet(last: Period, running: Period) -> str:
    return (
        f"fivenines report: the last complete week, {last}, has no results: nobody looked.\n"
        f"The running week so far: fivenines report --week {running.name}\n"
        "(five-minute intervals are in it as soon as they are over, and final 10 to 15 minutes later)"
    )


def _from_history(settings: Config, address: str, week: str) -> Report:
    from collector.history.store import open_store  # noqa: PLC0415
    from fivenines.commands.history_report import history_report  # noqa: PLC0415

    place = settings.collector.history
    store = open_store(address, endpoint_url=place.endpoint_url, region=place.region)
    return asyncio.run(history_report(settings.cfa, store, week))
