"""Write the ledger and the outages of services with thousands of tenants, for :mod:`benchmarks.many_parts`.

Three replicas and one balancer count the requests of :mod:`benchmarks.tenant_traffic`, at one a second for a busy tenant.
One request in 1,000 fails, unless ``BENCH_ERRORS`` gives another share. Any dead tenants are in the first service. Each
service has a blip a day, and once a week a tenth of all requests fail for five minutes. Packing an interval is slow, so
those with the same situation have the same counts.
"""

import contextlib
import functools
import itertools
from collections.abc import Iterator
from pathlib import Path

import numpy as np

from benchmarks.figures import ERROR_SHARE
from benchmarks.tenant_traffic import Situation, dead_weeks, draw_requests, situation_at
from cfa.reports.model.period import Period
from cfa.state.database import Commit, EngineDatabase
from cfa.uptime.record import FailingTime, RecordedOutage
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from collector.ledger.slot_sums import Sheet
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Series
from tests.collector.stored_slots import kept_sheet, scattered, write_slots

REPLICAS = 3
BUSY_REQUESTS_PER_INTERVAL = 300
INTERVALS_A_DAY = 288
OUTAGE_SHARE = 0.1


def all_series(services: list[str], tenants: int) -> Iterator[Series]:
    """Yield the series of each replica, then those of the balancer, and then those of the checks."""
    check = OperationClass.CHECK
    for host, source in enumerate([*[Source.SERVER] * REPLICAS, Source.CUSTOMER]):
        for name in services:
            for tenant in range(tenants):
                table = f"{name}/tenant-{tenant}"
                yield Series(source=source, host=f"{name}/{host}", zone="", operation=check, resource=table)
    for name in services:
        yield Series(source=Source.CANARY, host="canary", zone="local", operation=check, resource=name, check=name)


def interval(service_count: int, tenants: int, situation: Situation, failed_share: float, seed: int) -> columns.Table:
    """Return the counts of one interval."""
    dice = np.random.default_rng(seed)
    part_count = service_count * tenants
    table = np.zeros((columns.COLUMNS, (REPLICAS + 1) * part_count + service_count), np.int64)
    table[0] = np.arange(table.shape[1]) + 1
    good, failed = draw_requests(situation, part_count, BUSY_REQUESTS_PER_INTERVAL, failed_share, dice)
    by_outcome = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: failed, Outcome.CUSTOMER_FAULT: dice.poisson(good / 100)}
    for outcome, requests in by_outcome.items():
        at_replicas = dice.multinomial(requests, [1 / REPLICAS] * REPLICAS).T
        probes = np.full(service_count, 150 if outcome is Outcome.SUCCESS else 0)
        table[2 + OUTCOMES.index(outcome)] = np.concatenate([*at_replicas, requests, probes])
    return table


def sheets_of(table: columns.Table, services: list[str], tenants: int, seed: int) -> dict[str, Sheet | None]:
    """Return the slots that are kept of each service in an interval. The replicas together have the balancer's."""
    names = [f"tenant-{tenant}" for tenant in range(tenants)]
    sheets = {}
    for number, service in enumerate(services):
        first = (REPLICAS * len(services) + number) * tenants
        at_balancer = table[2:, first : first + tenants]
        good = scattered(at_balancer[OUTCOMES.index(Outcome.SUCCESS)], seed)
        failed = scattered(at_balancer[OUTCOMES.index(Outcome.SERVER_FAULT)], seed + 1)
        sheets[service] = kept_sheet(names, good, failed)
    return sheets


def blips_of(service: str, starts: range) -> Iterator[RecordedOutage]:
    """Yield the records of a service's checks."""
    for at in starts[10::INTERVALS_A_DAY]:
        stretches = (Stretch(at, at + 3),)
        yield RecordedOutage(id=f"{at} {service}", service=service, started_at=at, stretches=stretches, is_blip=True)


def failing_times_of(service: str, starts: range) -> Iterator[FailingTime]:
    """Yield the times in which the engine saw a service's requests fail."""
    for at in outage_starts(starts):
        for source in ("servers", "clients"):
            name = f"{at} {source} {service}"
            yield FailingTime(
                id=name, service=service, source=source, started_at=at, ended_at=at + 300, share=OUTAGE_SHARE
            )


def outage_starts(starts: range) -> range:
    """Return the intervals with an outage."""
    return starts[100 :: 7 * INTERVALS_A_DAY]


def write_state(state: Path, services: list[str], tenants: int, reported: Period, starts: range) -> None:
    """Write these intervals into a state folder, as sealing does."""
    with contextlib.closing(Ledger(state / "collector")) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        registry.intern_all(all_series(services, tenants))
        summary_ids = registry.map_to_summary_ids()
        seeds = itertools.count()

        @functools.cache
        def packed(situation: Situation, failed_share: float) -> tuple[bytes, bytes, dict[str, Sheet | None]]:
            seed = next(seeds)
            table = interval(len(services), tenants, situation, failed_share, seed)
            sheets = sheets_of(table, services, tenants, seed)
            table = table[:, table[2:].any(axis=0)]  # an idle tenant has no row
            return columns.pack_table(columns.regroup(table, summary_ids)), columns.pack_table(table), sheets

        weeks = dead_weeks(reported, starts)
        for at in starts:
            failed_share = OUTAGE_SHARE if at in outage_starts(starts) else ERROR_SHARE
            *bodies, sheets = packed(situation_at(at, weeks), failed_share)
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (at, at + 900, *bodies))
            for source in (Source.SERVER, Source.CUSTOMER):
                write_slots(database, at, source, sheets)
    with EngineDatabase(state / "cfa" / "cfa.sqlite") as engine_database:
        blips = tuple(blip for service in services for blip in blips_of(service, starts))
        failing_times = tuple(each for service in services for each in failing_times_of(service, starts))
        engine_database.apply(Commit(outages=blips, failing_times=failing_times), starts.stop)
