"""Batches for a ledger, ways to break its disk, and helpers that read it."""

import contextlib
import os
import resource
import sqlite3
from collections import Counter

from collector.ledger.availability import Availability, combine_partial_counts, sum_partial_counts
from collector.ledger.file import database_path
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import counts_of
from fivenines_core.wire.series import Reading
from fivenines_core.wire.totals import Totals
from tests.collector.ledger import packed_rows
from tests.collector.samples import make_batch, make_health, make_series

START = 1_800_000_000.0


def success(sequence, at=None, **changes):
    at = START + sequence if at is None else at
    reading = Reading(series=make_series(), at=int(at), counts={Outcome.SUCCESS: 1})
    return make_batch(sequence, at=at, **{"readings": (reading,), "health": make_health(at), **changes})


def compute_availability(totals: Totals, start: float, end: float) -> list[Availability]:
    """Return the availability in ``totals`` for each vantage and level."""
    return combine_partial_counts(sum_partial_counts(totals), start, end)


def kill(ledger):
    """Release the ledger's files without the work of an orderly stop."""
    ledger._database.close()
    os.close(ledger._journal._descriptor)
    ledger._lock.close()


@contextlib.contextmanager
def no_writes():
    """Make every write to a file fail, even within reserved space."""
    usual = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (0, usual[1]))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, usual)


def query(folder, sql):
    with contextlib.closing(sqlite3.connect(database_path(folder))) as database:
        return database.execute(sql).fetchall()


def stored_counts(folder):
    vectors = [row[3:] for row in query(folder, "SELECT * FROM running")]
    for body, _ in query(folder, "SELECT body, max(version) FROM sealed GROUP BY start"):
        vectors += packed_rows.unpack(body).values()
    return sum((Counter(counts_of(vector)) for vector in vectors), Counter())
