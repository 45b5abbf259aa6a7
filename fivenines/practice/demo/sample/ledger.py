"""Write the counts of the sample history into a new ledger (shell)."""

import contextlib
import functools
import tempfile
from pathlib import Path

from collector.ledger import columns
from collector.ledger.file import database_path
from collector.ledger.ledger import Ledger
from collector.ledger.sealing import FIRST
from collector.ledger.slot_sums import SlotSums
from collector.ledger.slot_tables import store_sheets
from fivenines.config import Config
from fivenines.practice.demo.sample.counts import SampleCounts
from fivenines_core.model.resources import is_check
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES, CountVector
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.series import Series

NO_FLAGS = 0
STORE_LATENCIES = {2: 0.3, 5: 0.55, 10: 0.13, 20: 0.02}
LOGIN_LATENCIES = {10: 0.3, 20: 0.6, 50: 0.1}
SHOP_SERVER_LATENCIES = {1: 0.9, 20: 0.098, 1000: 0.002}
"""The share of the successful attempts in each latency bucket, by its upper bound in milliseconds."""


def write_sample_ledger(config: Config) -> None:
    """Write the ledger, if this demo has sample history and no ledger yet. An interrupted attempt leaves none."""
    until = config.collector.sample_until
    path = database_path(config.collector.data_dir)
    if until is None or path.exists():
        return
    with tempfile.TemporaryDirectory(dir=path.parent) as draft:
        with contextlib.closing(Ledger(Path(draft))) as ledger:
            counts = SampleCounts(config, until)
            _seal_intervals(ledger, counts)
            _store_slots(ledger, counts, config.collector.kept_share)
        database_path(Path(draft)).rename(path)


def _seal_intervals(ledger: Ledger, counts: SampleCounts) -> None:
    """Store each interval as sealed, in version 1."""
    registry = ledger.series_registry

    @functools.cache  # packing is slow, and most intervals are alike
    def summary_and_body(failed: tuple[int, ...]) -> tuple[bytes, bytes]:
        """Pack an interval in which each series has this many failures: summed into a summary, and in full."""
        rows = {}
        for series, attempts, bad in zip(counts.series, counts.attempts.tolist(), failed, strict=True):
            rows[registry.intern(series), NO_FLAGS] = _count_vector(series, attempts - bad, bad)
        table = columns.rows_to_table(rows)
        summary = columns.regroup(table, registry.map_to_summary_ids())
        return columns.pack_table(summary), columns.pack_table(table)

    with ledger.transaction() as database:
        for start, failed in zip(counts.starts, counts.failed.tolist(), strict=True):
            sealed_at = start + INTERVAL_SECONDS
            summary, body = summary_and_body(tuple(failed))
            database.execute(
                "INSERT INTO sealed (start, version, sealed_at, summary, body, cause) VALUES (?, 1, ?, ?, ?, ?)",
                (start, sealed_at, summary, body, FIRST),
            )


def _store_slots(ledger: Ledger, counts: SampleCounts, kept_share: float) -> None:
    sums = SlotSums()
    sums.add_readings(counts.minutes_around_outages())
    with ledger.transaction() as database:
        store_sheets(database, sums.worth_keeping(kept_share))


def _count_vector(series: Series, good: int, bad: int) -> CountVector:
    outcomes = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad}
    return (*(outcomes.get(outcome, 0) for outcome in OUTCOMES), *_latency_buckets(series, good))


def _latency_buckets(series: Series, good: int) -> list[int]:
    buckets = [0] * (len(LATENCY_BOUNDS_MS) + 1)
    if series.source is Source.CANARY:
        shares = LOGIN_LATENCIES if is_check(series.operation) else STORE_LATENCIES
    elif series.source is Source.SERVER and is_check(series.operation):
        shares = SHOP_SERVER_LATENCIES
    else:
        return buckets
    for bound, share in shares.items():
        buckets[LATENCY_BOUNDS_MS.index(bound)] = int(good * share)
    buckets[buckets.index(max(buckets))] += good - sum(buckets)  # what rounding has left over
    return buckets
