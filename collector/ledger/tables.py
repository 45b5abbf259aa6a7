"""Move rows between the ledger's tables and its state in memory (shell)."""

import json
import math
import sqlite3
from collections import Counter
from collections.abc import Sequence

from msgspec import structs

from collector.ingest.submission import LastPoint
from collector.ledger import schema
from collector.ledger.exclusion import Exclusion
from collector.ledger.health_spans import HealthSpanRow
from collector.ledger.intake import Intake
from collector.ledger.part_sums import PartSums
from collector.ledger.pending import Pending, UnobservedKey
from collector.ledger.series_numbers import SeriesRegistry
from collector.ledger.slot_tables import store_sheets
from fivenines_core.wire.categories import Connection, Level, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.series import COLLECTOR, Series

LOST = "collector_lost"
"""The reason for probes whose results may have been acknowledged, and then lost with the collector's memory."""
LOST_SECONDS_MAX = 86400.0
"""The longest time for which lost probes are estimated."""

_EXTEND_SPAN = (
    "UPDATE health_spans SET until = max(until, ?4) WHERE host = ?1 AND until >= ?3"
    " AND zone = ?2 AND since = ?3 AND recused = ?5 AND reasons = ?6"
)


def load_intake(database: sqlite3.Connection, exclusions: Sequence[Exclusion]) -> Intake:
    """Return the intake's state as of the last commit."""
    query = database.execute
    newest, at = query("SELECT cursor, received_at FROM feed ORDER BY cursor DESC LIMIT 1").fetchone() or (0, 0.0)
    # In this table of its own, SQLite keeps the highest cursor (a feed entry's number) that was ever used.
    (issued,) = query("SELECT coalesce(max(seq), 0) FROM sqlite_sequence WHERE name = 'feed'").fetchone()
    seen = {
        (host, boot): tuple((first, last) for first, last in json.loads(ranges))
        for host, boot, ranges in query("SELECT host, boot, seen FROM senders")
    }
    # With max(), SQLite takes the other columns from the same row, so this gives each host's latest span.
    spans = {
        host: HealthSpanRow(since, until, bool(untrusted), tuple(json.loads(reasons)))
        for host, since, until, untrusted, reasons in query(
            "SELECT host, since, max(until), recused, reasons FROM health_spans GROUP BY host"
        )
    }
    return Intake(
        newest=newest, issued=max(newest, issued), received_at=at, seen=seen, spans=spans, exclusions=exclusions
    )


def store_pending(database: sqlite3.Connection, registry: SeriesRegistry, pending: Pending) -> None:
    """Write pending rows; call this within a transaction."""
    counts = []
    for series, rows in pending.vectors.items():
        # The ledger omits the software version, because each deployment would double its series.
        number = registry.intern(
            series if series.software_version is None else structs.replace(series, software_version=None)
        )
        counts += [(start, number, int(untrusted), *vector) for (start, untrusted), vector in rows.items()]
    database.executemany(schema.ADD_RUNNING, counts)
    for sums in pending.part_sums.values():
        _store_part_sums(database, registry, sums)
    store_sheets(database, pending.slots.sheets)
    database.executemany("INSERT INTO feed VALUES (?, ?, ?)", pending.feed.rows)
    senders = [(*sender, json.dumps(seen), at) for sender, (seen, at) in pending.senders.items()]
    database.executemany("INSERT OR REPLACE INTO senders VALUES (?, ?, ?, ?)", senders)
    database.executemany(schema.ADD_UNOBSERVED, [(*key, count) for key, count in pending.unobserved.items()])
    # Failures are inserted first, so that the update finds them too. It marks as untrusted those from a cut-off, a time
    # in which the collector's machine had lost its own network.
    database.executemany("INSERT INTO failures VALUES (NULL, ?, ?, ?, ?, ?, ?, ?)", pending.failures)
    database.executemany(
        "UPDATE failures SET recused = 1 WHERE host = ? AND at >= ? AND at < ?",
        [(host, cut_off.since, cut_off.until) for cut_off in pending.cut_offs for host in cut_off.hosts],
    )
    for (host, zone, since, untrusted, reasons), until in pending.spans.items():
        row = (host, zone, since, until, untrusted, json.dumps(reasons))
        if not database.execute(_EXTEND_SPAN, row).rowcount:
            database.execute("INSERT INTO health_spans VALUES (NULL, ?, ?, ?, ?, ?, ?)", row)
    store_points(database, list(pending.points.values()))
    for bookmark in pending.bookmarks.values():
        if bookmark.body is None:
            database.execute("DELETE FROM bookmarks WHERE owner = ? AND name = ?", (bookmark.owner, bookmark.name))
        else:
            database.execute("INSERT OR REPLACE INTO bookmarks VALUES (?, ?, ?)", bookmark)


def _store_part_sums(database: sqlite3.Connection, registry: SeriesRegistry, sums: PartSums) -> None:
    vectors = sums.vectors()
    numbers = registry.intern_parts(sums.series, vectors)
    untrusted = 0  # only a canary can be untrusted
    rows = [(sums.at, number, untrusted, *vector) for number, vector in zip(numbers, vectors.values(), strict=True)]
    database.executemany(schema.ADD_RUNNING, rows)


def store_points(database: sqlite3.Connection, points: list[LastPoint]) -> None:
    """Write the last points of metric streams; call this within a transaction."""
    rows = [(point.stream, point.at_ns, point.start_ns, json.dumps(point.values)) for point in points]
    database.executemany(schema.UPSERT_POINT, rows)


def store_issued_cursor(database: sqlite3.Connection, cursor: int) -> None:
    """Record that no cursor up to this one may be used again; call this within a transaction."""
    database.execute("DELETE FROM sqlite_sequence WHERE name = 'feed'")
    database.execute("INSERT INTO sqlite_sequence VALUES ('feed', ?)", (cursor,))


def record_lost_time(
    database: sqlite3.Connection, registry: SeriesRegistry, pending: Pending, since: float, until: float
) -> None:
    """Add to ``pending`` an estimate of the probes in a span whose results are lost, from the rate just before it."""
    first = interval_of(since) - INTERVAL_SECONDS
    attempts = _count_attempts_from(first, database, registry, pending)
    # Sum them by the dimensions of unobserved probes: host, zone, check, connection and operation.
    cells: Counter[tuple[str, str, str, str, str]] = Counter()
    for (series, _), count in attempts.items():
        if series.level is Level.ATTEMPT and series.source is Source.CANARY:
            connection = series.connection or Connection.FRESH
            cells[series.host, series.zone, series.check or "", connection, series.operation] += count
        elif series.source is Source.SERVER:
            # For a server, the collector's lost scrapes are counted, and not the requests in them.
            cells[COLLECTOR, series.zone, series.host, Connection.POOLED, series.operation] = 1
    observed_seconds = max(1.0, since - min((start for _, start in attempts), default=first))
    until = min(until, since + LOST_SECONDS_MAX)
    for start in range(interval_of(since), math.ceil(until), INTERVAL_SECONDS):
        seconds = min(until, start + INTERVAL_SECONDS) - max(since, start)
        for cell, count in cells.items():
            estimate = math.ceil(count * seconds / observed_seconds)
            pending.unobserved[UnobservedKey(start, *cell, LOST)] += max(1, estimate)


def _count_attempts_from(
    first: int, database: sqlite3.Connection, registry: SeriesRegistry, pending: Pending
) -> Counter[tuple[Series, int]]:
    """Return the unsealed attempts, stored or pending, by series and interval, from the interval ``first`` on."""
    attempts: Counter[tuple[Series, int]] = Counter()
    for start, number, _, *vector in database.execute("SELECT * FROM running WHERE start >= ?", (first,)):
        attempts[registry.get(number), start] += sum(vector[: len(OUTCOMES)])
    for series, rows in pending.counts().items():
        attempts.update(
            {(series, start): sum(row[: len(OUTCOMES)]) for (start, _), row in rows.items() if start >= first}
        )
    return attempts
