"""The command ``fivenines trends``: show how the services have done over the last weeks (shell)."""

import asyncio
import contextlib
import dataclasses
import gc
import json
import os
import time
from collections.abc import Callable, Iterator
from typing import Annotated

import msgspec
import typer
from rich.console import Console

from cfa.reports.model.period import Period
from cfa.reports.model.trend_model import DEFAULT_WEEKS, Trends
from fivenines.commands.display.views import escape_for_terminal
from fivenines.commands.shared.options import ConfigOption, JsonOption, RegionOption, fail, load_effective_config
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.progress import progress_bar
from fivenines.config import Config
from fivenines_core.model.formatting import sample_note
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
lazy from cfa.reports.figures.trend_counts import TrendCounts
lazy from cfa.reports.figures.trends import build_trends
lazy from cfa.reports.generating.build import ReportTerms
lazy from cfa.uptime.calculator import UptimeRecord
lazy from fivenines.clients.records import Records
lazy from fivenines.clients.trend_reading import fill_counts
lazy from fivenines.commands.display.trend_views import render_trends

MAX_WEEKS = 520
MAX_NAMES = 8


@contextlib.contextmanager
def _rare_garbage_collection() -> Iterator[None]:
    """Keep Python from scanning a year's incidents and outages again and again while they are loaded."""
    thresholds = gc.get_threshold()
    gc.set_threshold(50_000)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)


@_rare_garbage_collection()
def trends(
    service: Annotated[
        str | None, typer.Argument(help="Show this service in detail. Default: an overview of all.")
    ] = None,
    weeks: Annotated[
        int, typer.Option("--weeks", min=1, max=MAX_WEEKS, help="The number of weeks to show.")
    ] = DEFAULT_WEEKS,
    until: Annotated[
        str | None,
        typer.Option(
            "--until", help="End with this week (2026-W47), month (2026-11) or day (2026-11-16). Default: now."
        ),
    ] = None,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Show how each service has done week by week, and what to change.

    It shows uptime by week, the hours in which a service fails, blips and their cost, the times to acknowledge and
    to recover, when the error budget runs out, and the page_after that would have spared the useless pages of the last
    30 days. It works whether `fivenines up` is running or not.

    Example: fivenines trends

    Example: fivenines trends shop --weeks 52

    Example: fivenines trends --until 2026-11 --json
    """
    # pyarrow's own allocator would hold on to freed memory in every thread. It reads this when it is loaded.
    os.environ.setdefault("ARROW_DEFAULT_MEMORY_POOL", "system")
    settings = load_effective_config(config)
    with exit_on(ValueError, OSError, prefix="fivenines trends"), progress_bar("Reading the ledger") as progress:
        result = asyncio.run(_compute(settings, _end_of(until, settings), weeks, progress))
    if service is not None:
        result = _select(result, service, settings)
    if as_json:
        typer.echo(msgspec.json.format(json.dumps(msgspec.to_builtins(result))))  # json.dumps is slow to indent
        return
    console = Console(highlight=False)
    if note := sample_note(settings.cfa.inventory.sample_until, settings.cfa.report_zone):
        console.print(note, style="dim")
    measured = {name for name, configured in settings.cfa.inventory.services.items() if configured.is_measured}
    silent = [] if service else sorted(measured - {trend.service for trend in result.services})
    for line in render_trends(result, silent, min(console.width, 100)):
        console.print(line, soft_wrap=True)


def _end_of(until: str | None, settings: Config) -> int:
    """Return the end of the last interval to count. The running one counts too, so that a new service shows at once."""
    now = interval_of(time.time()) + INTERVAL_SECONDS
    return now if until is None else min(now, Period.parse(until, settings.cfa.report_zone).end)


async def _compute(settings: Config, until: int, weeks: int, progress: Callable[[float], None]) -> Trends:
    records, counts = Records.of(settings), TrendCounts(until, weeks, settings.cfa.report_zone)
    now = time.time()
    try:
        record = await records.read_record(counts.since, now)
    except OSError as error:
        record = UptimeRecord()
        typer.echo(f"fivenines trends: uptime is estimated: {error}", err=True)
    # The incidents are read while the counts are filled in. The task is awaited even if that fails, and an error of its
    # own is handled afterwards.
    reading = asyncio.create_task(records.read_incidents(counts.since, until, titled=False))
    try:
        calculator = await fill_counts(records, counts, record, now, progress)
    finally:
        await asyncio.gather(reading, return_exceptions=True)
    try:
        incidents = reading.result()
    except OSError as error:
        incidents = None
        typer.echo(f"fivenines trends: without blips and pages: {error}", err=True)
    return build_trends(
        counts, incidents, settings.cfa.inventory, ReportTerms.of(settings.cfa).objective_of, calculator=calculator
    )


def _select(result: Trends, name: str, settings: Config) -> Trends:
    """Keep only the service with this name, or else with this title."""
    chosen = [trend for trend in result.services if trend.service == name] or [
        trend for trend in result.services if name.casefold() in (trend.service.casefold(), trend.title.casefold())
    ]
    known = sorted({*settings.cfa.inventory.services, *(trend.service for trend in result.services)})
    if not chosen and name not in known:
        similar = similar_names(name, known) or known[:MAX_NAMES]
        hint = f" Try {', '.join(similar)}." if similar else ""
        fail(escape_for_terminal(f"fivenines trends: no service '{name}'.{hint}"))
    return dataclasses.replace(result, services=tuple(chosen[:1]), response=chosen[0].response if chosen else None)
