"""Read what uptime needs from a collector's ledger and from an alarm engine's SQLite database (shell).

The ledger returns its counts as ``Totals``, which are added to the calculator. Those of the kind ``tables`` are summed
by service, and the larger ones of the kind ``checks`` by check and location. The engine's database holds the record.
"""

import contextlib
import sqlite3
import zlib
from pathlib import Path

import msgspec

from cfa.incidents.maintenance import MaintenanceLog
from cfa.migrations.readers.traffic_outages import recorded_traffic
from cfa.services.chunks import chunk_seconds, split
from cfa.services.ledgers import LedgerSource
from cfa.services.request_reading import add_requests
from cfa.state.action_rows import read_actions
from cfa.state.customer_rows import read_terms
from cfa.state.deployment_rows import read_deployments
from cfa.state.outage_rows import read_failing_times, read_outages, read_traffic_outages
from cfa.statistics.run_tally import RunTally
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import excluded_windows
from cfa.uptime.record import RecordedOutage, WatchedTime
from cfa.uptime.requests.everybody import possible_total_outages
from cfa.uptime.requests.runs import DAYS, MINUTES, REACH_SECONDS, SURROUNDING_SECONDS
from cfa.uptime.service_gaps import compared_time
from fivenines_core.io.read_only_database import connect_read_only
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.spans import Span, clip, subtract, union
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of, whole_intervals
from fivenines_core.wire.totals import Totals
from fivenines_core.wire.traffic import ALL_SOURCES


async def add_totals(calculator: UptimeCalculator, ledger: LedgerSource, resources: Totals) -> None:
    """Add a chunk of totals by service (``tables``) to the calculator, in two passes.

    These totals show in which intervals any check of a service failed. How much downtime that was depends on how many
    locations saw it. So the larger totals by check and location are read as well, but only for those intervals.
    """
    if not len(resources.start):
        return
    start = int(resources.start.min())
    end = int(resources.start.max()) + INTERVAL_SECONDS
    all_failing = calculator.shares.add_resources(resources, calculator.unrecorded(start, end))
    await add_requests(calculator, ledger, resources, start, end)
    if not all_failing:
        return
    for since, until in split(start, end, chunk_seconds(calculator.inventory, "checks")):
        if services := {service for service, at in all_failing if since <= at < until}:
            by_check = await ledger.totals("checks", since, until, "large")
            # unexplained_share leaves out the failures that belong to a recorded outage, so that none counts twice.
            calculator.shares.add_checks(by_check, services, calculator.unexplained_share)


async def read_intervals(calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int) -> None:
    """Add the ledger's intervals that begin in ``[start, end)`` to the calculator."""
    for span in split(start, end, chunk_seconds(calculator.inventory, "tables")):
        await add_totals(calculator, ledger, await ledger.totals("tables", *span, "large"))


async def read_shares(calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int) -> None:
    """Add all counts that the figures of a period depend on to the calculator."""
    await read_intervals(calculator, ledger, start, end)
    await read_surroundings(calculator, ledger, start, end)


async def read_surroundings(
    calculator: UptimeCalculator, ledger: LedgerSource, start: int, end: int, *, known_from: int | None = None
) -> None:
    """Add the time around a period, so that its runs of failures and its gaps are the same in any period.

    A run or a silence that crosses the period's edge can be judged only as a whole. A few hours on each side are always
    read, and more only where the counts so far call for it. The calculator may already have the intervals from
    ``known_from`` to the period's start.
    """
    services = [service for service in calculator.services() if calculator.counts_traffic(service)]
    if not services:
        return
    known_from = start if known_from is None else known_from
    earliest, until = whole_intervals(start - SURROUNDING_SECONDS, min(end + SURROUNDING_SECONDS, calculator.at))
    await read_intervals(calculator, ledger, end, until)
    await read_intervals(calculator, ledger, earliest, known_from)
    since = min(earliest, known_from)
    # From here on, ``since`` and ``until`` are the edges of the time that has been read.

    # A silence is compared with the weeks around it, in which a run may also go on. A service with a success in every
    # interval has neither.
    if not all(_has_always_worked(calculator, service, (earliest, until)) for service in services):
        compared_from, compared_until = compared_time((start, end), calculator.at)
        await read_intervals(calculator, ledger, compared_from, since)
        await read_intervals(calculator, ledger, until, compared_until)
        since = min(compared_from, since)
        until = max(until, compared_until)
    if any(_may_have_open_run(calculator, service, (end, until)) for service in services):
        await read_intervals(calculator, ledger, *whole_intervals(until, min(end + REACH_SECONDS, calculator.at)))

    # A run is a *total outage*, which counts for every tenant, if enough of them worked in the hour before it. So go
    # back until that hour has been read, however long ago the run began.
    while any(
        _has_run_through(calculator, service, since + MINUTES.max_silence_seconds, start) for service in services
    ):
        twice_as_far = since - (start - since)
        await read_intervals(calculator, ledger, twice_as_far, since)
        since = twice_as_far


def _has_always_worked(calculator: UptimeCalculator, service: str, span: Span) -> bool:
    """Return whether each source had a success in every finished interval of a time, while the service was watched."""
    traffic = calculator.traffic(service)
    watched = union([*traffic.readable, *calculator.evidence(service, ALL_SOURCES).read_time])
    if not watched:
        return True
    finished = clip([span], watched[0][0], interval_of(watched[-1][1]))
    by_source = [source.requests.worked for source in traffic.sources.values()]
    if not by_source:
        return not finished  # it has no counts at all, so any finished interval lacks a success
    return not any(subtract(finished, worked) for worked in by_source)


def _may_have_open_run(calculator: UptimeCalculator, service: str, after: Span) -> bool:
    """Return whether a source has had failures, and no success in the time ``after`` a period."""
    _, until = after
    for source in calculator.traffic(service).sources.values():
        has_failed_lately = source.requests.between(until - DAYS.max_silence_seconds, until).has_failures
        if has_failed_lately and not clip(source.requests.worked, *after):
            return True
    return False


def _has_run_through(calculator: UptimeCalculator, service: str, start: float, end: float) -> bool:
    """Return whether a run that may be a total outage lasts all the way from ``start`` to ``end``."""
    for source in calculator.traffic(service).sources.values():
        requests = source.requests.between(start - MINUTES.max_silence_seconds, end + MINUTES.max_silence_seconds)
        if any(since <= start and end <= until for since, until in possible_total_outages(requests, source.readable)):
            return True
    return False


# A snapshot is the engine's saved state. The next four types describe only those parts of it that uptime needs. The
# rest is not decoded.


class _StoredChecks(msgspec.Struct):
    watched: WatchedTime = msgspec.field(default_factory=WatchedTime)
    open_outages: list[RecordedOutage] = []


class _StoredJob(msgspec.Struct):
    pings: int = 0
    tally: RunTally = msgspec.field(default_factory=RunTally)


class _StoredJobs(msgspec.Struct):
    jobs: dict[str, _StoredJob] = {}


class _StoredSnapshot(msgspec.Struct):
    checks: _StoredChecks = msgspec.field(default_factory=_StoredChecks)
    jobs: _StoredJobs = msgspec.field(default_factory=_StoredJobs)


def _read_job_runs(database: sqlite3.Connection, jobs: dict[str, _StoredJob]) -> dict[str, RunTally]:
    """Return the tally of runs of each scheduled job.

    A job is stored twice: in the snapshot (``jobs``), and in a table that may have later pings. The copy that has seen
    more pings is the newer one, and is used.
    """
    runs = {name: job.tally for name, job in jobs.items()}
    for name, body in database.execute("SELECT service, body FROM jobs"):
        try:
            job = msgspec.json.decode(body, type=_StoredJob)
        except msgspec.DecodeError:
            continue  # the row is damaged, so the snapshot's copy is used, as the engine does
        pings_in_snapshot = jobs[name].pings if name in jobs else 0
        if job.pings > pings_in_snapshot:
            runs[name] = job.tally
    return runs


def read_record(path: Path, region: str, inventory: Inventory, since: float, now: float) -> UptimeRecord:
    """Return the record in the engine's database at ``path``. Raises ``OSError``.

    The engine may be running. The record ends at the engine's latest snapshot.
    """
    maintenance = MaintenanceLog()
    try:
        with contextlib.closing(connect_read_only(path)) as database:
            # The column ``judgement`` holds the detectors' state, as compressed MessagePack.
            row = database.execute("SELECT judgement FROM snapshots ORDER BY number DESC LIMIT 1").fetchone()
            stored = msgspec.msgpack.decode(zlib.decompress(row[0]), type=_StoredSnapshot) if row else _StoredSnapshot()
            outages = read_outages(database, since - REACH_SECONDS)
            failing_times = read_failing_times(database, since - REACH_SECONDS)
            of_traffic = read_traffic_outages(database, since - REACH_SECONDS)
            runs = _read_job_runs(database, stored.jobs.jobs)
            maintenance.extend(read_actions(database))
            terms = read_terms(database)
            deployments = read_deployments(database, inventory.services, since - REACH_SECONDS, now)
    except (sqlite3.Error, msgspec.DecodeError, zlib.error) as error:
        raise OSError(f"cannot read the outages in {path}: {error}") from error
    windows = excluded_windows(maintenance.windows(since - REACH_SECONDS, now), region)
    record = UptimeRecord(
        since=since,
        watched=stored.checks.watched,
        recorded_traffic=recorded_traffic(of_traffic, inventory.renames),
        windows=windows,
        job_runs=runs,
        excluded=maintenance.exclusions,
        recorded_times=maintenance.recorded_times,
        terms=terms,
        deployments=deployments,
    )
    return record.with_outages(outages).with_outages(stored.checks.open_outages).with_failing_times(failing_times)
