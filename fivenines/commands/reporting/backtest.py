"""The command ``fivenines backtest``: replay recorded probe results through the alarm engine (shell).

The replay uses the current alarm settings and, optionally, changed ones (a "policy"). The command then compares the
pages that each would have sent with the incidents that were really recorded. Recent results are replayed exactly as
they arrived. Older ones survive only as five-minute counts, from which approximate results are rebuilt.
"""

import asyncio
import contextlib
import sys
import time
from collections.abc import AsyncIterator, Sequence
from pathlib import Path
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import aiohttp
import msgspec
import typer

from cfa.backtest import (
    WARM_SECONDS,
    Backtest,
    BacktestPage,
    BacktestResult,
    IncidentComparison,
    LeftOut,
    LeftOutReason,
)
from cfa.config import CfaConfig
from cfa.feeds.port import FeedUnavailable
from cfa.feeds.rebuilding import EntrySequencer
from cfa.incidents.incident import Incident
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines.commands.shared.errors import exit_on_error
from fivenines.commands.shared.flag_kinds import Time, time_option
from fivenines.commands.shared.options import (
    FINDING,
    ConfigOption,
    JsonOption,
    RegionOption,
    fail,
    load_effective_config,
    print_json,
)
from fivenines.commands.shared.output import exit_on
from fivenines.commands.shared.times import format_time, read_past_range
from fivenines.config import Config
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.io.http_client import http_session
from fivenines_core.io.text_file import read_text_file
lazy from cfa.feeds.collector_client import CollectorClient
lazy from cfa.migrations.database.copying import migrated_file
lazy from collector.history.retention import open_history
lazy from collector.ledger.file import database_path
lazy from fivenines.commands.reporting.backtest_sources import (
    FolderSource,
    HttpSource,
    fetch_incidents,
    merge_entries,
    read_incidents,
)

PROGRESS_SECONDS = 2.0
DEFAULT_FROM = Time("--from", "6h ago")
DEFAULT_TO = Time("--to", "now")
WHY_LEFT_OUT: dict[LeftOutReason, str] = {
    "job": "a job, whose pings are not in the feed",
    "test_page": "a test page",
    "fivenines_itself": "a problem of fivenines itself",
    "bulk_counters": "tables whose bulk counters are not in the feed",
    "burn_rate": "a service's burn rate, which comes from the ledger",
}


def backtest(
    policy: Annotated[
        Path | None,
        typer.Option(
            "--policy",
            help="YAML file with changed alarm settings (keys of the cfa section) to compare with the current ones.",
        ),
    ] = None,
    from_: Annotated[
        Time,
        time_option(
            "--from",
            "The start: how long ago, such as 6h, or a time such as 'yesterday 14:00' in time_zone. A date without a zone is UTC.",
            dates_are_utc=True,
            may_be_age=True,
        ),
    ] = DEFAULT_FROM,
    to: Annotated[
        Time, time_option("--to", "The end, written like --from.", dates_are_utc=True, may_be_age=True)
    ] = DEFAULT_TO,
    offline: Annotated[
        bool,
        typer.Option(
            "--offline", help="Read collector.data_dir and cfa.data_dir directly; fivenines need not be running."
        ),
    ] = False,
    as_json: JsonOption = False,
    config: ConfigOption = None,
    _region: RegionOption = None,
) -> None:
    """Replay recorded results to test alarm settings.

    Shows the pages that the alarm engine would have sent, their delay, missed incidents and false pages. Exit status 1
    if the settings miss a recorded page, or page without a recorded incident.

    Example: fivenines backtest --policy new.yaml --from 2026-11-24T06:00:00Z --to 2026-11-24T12:00:00Z
    """
    settings = load_effective_config(config)
    zone = ZoneInfo(settings.cfa.time_zone)
    since, until = read_past_range(from_, to, zone)
    backtests = [Backtest("current", settings.cfa, since=since, until=until)]
    if policy is not None:
        backtests.append(Backtest("new", _load_policy(settings.cfa, policy), since=since, until=until))
    with exit_on_error("backtest", OSError, ValueError, aiohttp.ClientError, FeedUnavailable):
        recorded = _recorded_incidents(settings, since, until, offline=offline)
        original_ratio = asyncio.run(_replay(settings, backtests, since, until, offline=offline))
    results = [run.result(recorded, current=backtests[0]) for run in backtests]
    if not results[0].entries:
        fail("fivenines backtest: the ledger has no data for that time")
    _print_findings(results, since, until, original_ratio, zone, as_json=as_json)
    # The exit status is about the changed settings if there are any, and otherwise about the current ones.
    if results[-1].missed or results[-1].false_pages:
        raise typer.Exit(FINDING)


def _load_policy(current: CfaConfig, path: Path) -> CfaConfig:
    with exit_on(ValueError, prefix="fivenines backtest"):
        return apply_policy(current, read_text_file(path), str(path))


def _recorded_incidents(settings: Config, since: float, until: float, *, offline: bool) -> list[Incident]:
    renames = settings.cfa.inventory.renames
    if not offline:
        return fetch_incidents(AlarmEngineClient.from_config(settings.cfa), since, until, renames)
    path = settings.cfa.data_dir / ENGINE_DATABASE
    if not path.exists():
        typer.echo(f"fivenines backtest: {path} does not exist, so no missed page can be found", err=True)
        return []
    return read_incidents(migrated_file(path, settings.cfa), since, renames)


async def _replay(
    settings: Config, backtests: Sequence[Backtest], since: float, until: float, *, offline: bool
) -> float:
    """Pass every recorded entry to each backtest; return the fraction of entries that did not have to be rebuilt."""
    originals = total = 0
    last_progress_at = time.monotonic()
    zone = ZoneInfo(settings.cfa.time_zone)
    # Rebuilt entries and those of several collectors are renumbered, so that they look like one feed.
    sequencer = EntrySequencer()
    renames = settings.cfa.inventory.renames
    async with _open_sources(settings, offline=offline) as sources:
        # The replay starts early, so that the alarm engine has learnt its baselines by ``since``.
        async for source_entry, is_original in merge_entries(sources, since - WARM_SECONDS, until, renames):
            entry = sequencer.next(source_entry)
            total += 1
            if is_original:
                originals += 1
            for run in backtests:
                run.ingest(entry)
            if time.monotonic() - last_progress_at > PROGRESS_SECONDS:
                last_progress_at = time.monotonic()
                done = (entry.received_at - since + WARM_SECONDS) / (until - since + WARM_SECONDS)
                typer.echo(f"  {done:.0%}, {total:,} entries, {format_time(entry.received_at, zone)}", err=True)
    return originals / total if total else 0.0


@contextlib.asynccontextmanager
async def _open_sources(settings: Config, *, offline: bool) -> AsyncIterator[list[Any]]:
    """Yield the sources of recorded results: the data directory if ``offline``, otherwise each running collector."""
    if offline:
        if not database_path(settings.collector.data_dir).exists():
            raise OSError(f"{database_path(settings.collector.data_dir)} does not exist: set collector.data_dir")
        with contextlib.closing(FolderSource(settings.collector.data_dir, open_history(settings.collector))) as source:
            yield [source]
        return
    cfa = settings.cfa
    tls = collector_tls(cfa.collector_tls, *cfa.feed_urls)
    async with contextlib.AsyncExitStack() as stack:
        session = await stack.enter_async_context(http_session(tls))
        clients = [CollectorClient(url, cfa.collector_token_file, tls) for url in cfa.feed_urls]
        for client in clients:
            stack.push_async_callback(client.close)
        yield [HttpSource(url, cfa, session, client) for url, client in zip(cfa.feed_urls, clients, strict=True)]


# --- printing --------------------------------------------------------------------------------------------------------------------


def _print_findings(
    results: Sequence[BacktestResult],
    since: float,
    until: float,
    original_ratio: float,
    zone: ZoneInfo,
    *,
    as_json: bool,
) -> None:
    if as_json:
        policies = [
            {**msgspec.to_builtins(result), "missed": [m.incident for m in result.missed]} for result in results
        ]
        print_json({"from": since, "to": until, "share_of_entries_kept_whole": original_ratio, "policies": policies})
        return
    out = sys.stdout.write
    out(
        f"{format_time(since, zone)} – {format_time(until, zone)}: {results[0].entries:,} entries, {original_ratio:.0%} of them kept whole"
    )
    out("" if original_ratio == 1.0 else ", the others rebuilt from five-minute intervals (docs/reference/backtest.md)")
    out("\n\n")
    head = f"{'recorded incident':<46} {'recorded':>9}"
    out(head + "".join(f" {result.policy:>14}" for result in results) + "\n")
    # Every result lists the same recorded incidents in the same order, so ``rows`` has one incident under each policy.
    for rows in zip(*(result.incidents for result in results), strict=True):
        first = rows[0]
        out(f"{first.incident[:46]:<46} {_format_delay(first.recorded_delay_seconds):>9}")
        out("".join(f" {_format_verdict(row):>14}" for row in rows) + "\n")
    if not results[0].incidents:
        out("(none)\n")
    out("\n")
    for result in results:
        out(
            f"{result.policy}: {len(result.pages)} pages, {len(result.missed)} missed, {len(result.false_pages)} false\n"
        )
        for page in result.pages:
            out(f"  {_format_page(page, zone, is_false=page in result.false_pages)}\n")
        for missed in result.missed:
            services = f" ({', '.join(missed.missed_services)})" if missed.missed_services else ""
            out(f"  MISSED: {missed.incident}{services}\n")
    _print_left_out(results[0].left_out)


def _print_left_out(left_out: Sequence[LeftOut]) -> None:
    if left_out:
        typer.echo("\nThese incidents paged, but cannot be replayed. The result says nothing about them:")
    for each in left_out:
        typer.echo(f"  {each.incident}: {WHY_LEFT_OUT[each.reason]}")


def _format_verdict(row: IncidentComparison) -> str:
    return "MISSED" if row.verdict == "missed" else _format_delay(row.delay_seconds)


def _format_delay(value: float | None) -> str:
    return "no page" if value is None else f"{value:.1f} s"


def _format_page(page: BacktestPage, zone: ZoneInfo, *, is_false: bool) -> str:
    scope = " ".join(f"{key}={value}" for key, value in page.scope.items())
    return f"{format_time(page.at, zone)}  {scope} ({page.side}){'  FALSE: no recorded incident' if is_false else ''}"
