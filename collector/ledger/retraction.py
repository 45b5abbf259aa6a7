"""Take stored failures out of the ledger's counts, once they are known to have measured only the centre (shell)."""

import sqlite3
from collections.abc import Sequence

from collector.ingest.cut_off import Retraction
from collector.ingest.uplink import NO_UPLINK
from collector.ledger import schema
from collector.ledger.series_numbers import SeriesRegistry
from fivenines_core.wire.counts import LedgerKey, collect, counts_of
from fivenines_core.wire.observation import Level
from fivenines_core.wire.series import Reading


def retract(database: sqlite3.Connection, registry: SeriesRegistry, retraction: Retraction) -> Sequence[Reading]:
    """Turn the failures into unobserved probes, and return the planned ones by interval. Call it in a transaction.

    The counts are subtracted like late data, so a sealed interval gets a new version. The details of each failure stay,
    marked as untrusted.
    """
    cut_off, rows = retraction.cut_off, collect(retraction.readings, recused=False)
    database.executemany(
        schema.ADD_RUNNING,
        [(key.start, registry.intern(key.series), 0, *(-count for count in counts)) for key, counts in rows.items()],
    )
    database.executemany(
        "UPDATE failures SET recused = 1 WHERE host = ? AND at >= ? AND at < ?",
        [(host, cut_off.since, cut_off.until) for host in cut_off.hosts],
    )
    planned = {key: counts for key, counts in rows.items() if key.series.level is Level.ATTEMPT}
    database.executemany(schema.ADD_UNOBSERVED, [_unobserved_row(key, sum(counts)) for key, counts in planned.items()])
    return [Reading(series=key.series, at=key.start, counts=counts_of(counts)) for key, counts in planned.items()]


def _unobserved_row(key: LedgerKey, count: int) -> tuple[object, ...]:
    series = key.series
    return (key.start, series.host, series.zone, series.endpoint, series.connection, series.operation, NO_UPLINK, count)
