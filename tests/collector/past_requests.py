"""Write a ledger in which requests were counted before the test began."""

import contextlib
from collections.abc import Iterable, Mapping
from pathlib import Path

from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import count_vector_of
from fivenines_core.wire.series import Reading, Series
from tests.collector.ledger import packed_rows


def write_past_requests(folder: Path, starts: Iterable[int], counts: Mapping[str, tuple[int, int]]) -> None:
    """Seal intervals in which servers and clients had these good and failed requests of parts such as ``api/acme``."""
    with contextlib.closing(Ledger(folder)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        rows = {}
        for table, (good, bad) in counts.items():
            for source in (Source.SERVER, Source.CUSTOMER):
                series = Series(source=source, host="past", zone="az1", operation=OperationClass.CHECK, resource=table)
                reading = Reading(series=series, at=0, counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad})
                rows[registry.intern(series), 0] = count_vector_of(reading)
        body = packed_rows.pack(rows)
        for start in starts:
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (start, start + 900, body, body))
