"""Write the ledger and the outages of the services' tenants, for :mod:`benchmarks.customers`.

The requests are those of :mod:`benchmarks.tenant_traffic`, at ten a second for a busy tenant.
"""

import contextlib
import shutil
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from benchmarks.figures import ERROR_SHARE
from benchmarks.tenant_traffic import WEEK, Situation, dead_weeks, draw_requests, situation_at
from cfa.reports.model.period import Period
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines.config import Config
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Series
from fivenines_core.wire.slots import SLOT_SECONDS
from tests.cfa.customers import stored_month
from tests.cfa.customers.stored_month import REQUESTS_PER_INTERVAL, Fault
from tests.collector.stored_slots import kept_sheet, scattered, write_slots


class Outage(NamedTuple):
    """A time in which all requests of the tenant with this number fail."""

    tenant: int
    since: int
    until: int


def write_state(config: Config, tenants: Sequence[str], faults: Sequence[Fault], month: Period, starts: range) -> None:
    """Write these intervals into a state folder, as sealing does. Each service that has a fault gets all tenants."""
    # The tests' state has the incidents and the watched time that we need, but all its tenants are equally busy.
    stored_month.write_state(config, tenants, faults, range(starts.start, starts.stop, WEEK), usual_share=0)
    shutil.rmtree(config.collector.data_dir)

    services = list(dict.fromkeys(fault.service for fault in faults))
    weeks = dead_weeks(month, starts)
    outages: dict[str, list[Outage]] = {service: [] for service in services}
    for fault in faults:
        for tenant, seconds in fault.tenants.items():
            outages[fault.service].append(Outage(tenants.index(tenant), fault.start, fault.start + seconds))
    dice = np.random.default_rng(0)
    with contextlib.closing(Ledger(config.collector.data_dir)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        registry.intern_all(_series_of(service, tenant) for service in services for tenant in tenants)
        summary_ids = registry.map_to_summary_ids()
        for at in starts:
            situation = situation_at(at, weeks)
            slots = {service: _draw_slots(at, situation, len(tenants), outages[service], dice) for service in services}
            table = np.zeros((columns.COLUMNS, len(services) * len(tenants)), np.int64)
            table[0] = np.arange(table.shape[1]) + 1
            table[2 + OUTCOMES.index(Outcome.SUCCESS)] = np.vstack([good for good, _ in slots.values()]).sum(axis=1)
            table[2 + OUTCOMES.index(Outcome.SERVER_FAULT)] = np.vstack([bad for _, bad in slots.values()]).sum(axis=1)
            table = table[:, table[2:].any(axis=0)]  # an idle tenant has no row
            bodies = columns.pack_table(columns.regroup(table, summary_ids)), columns.pack_table(table)
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (at, at + 900, *bodies))
            sheets = {service: kept_sheet(tenants, good, failed) for service, (good, failed) in slots.items()}
            write_slots(database, at, Source.SERVER, sheets)


def _series_of(service: str, tenant: str) -> Series:
    table = f"{service}/{tenant}"
    return Series(source=Source.SERVER, host=f"{service}/0", zone="", operation=OperationClass.CHECK, resource=table)


def _draw_slots(
    at: int, situation: Situation, tenant_count: int, outages: Sequence[Outage], dice: np.random.Generator
) -> tuple[np.ndarray, np.ndarray]:
    """Return the good and the failed requests of one service in an interval, by tenant and slot."""
    good, failed = draw_requests(situation, tenant_count, REQUESTS_PER_INTERVAL, ERROR_SHARE, dice)
    good = scattered(good, at)
    failed = scattered(failed, at + 1)
    slot_starts = np.arange(at, at + INTERVAL_SECONDS, SLOT_SECONDS)
    for tenant, since, until in outages:
        if since < at + INTERVAL_SECONDS and at < until:
            is_down = (since <= slot_starts) & (slot_starts < until)
            failed[tenant, is_down] += good[tenant, is_down]
            good[tenant, is_down] = 0
    return good, failed
