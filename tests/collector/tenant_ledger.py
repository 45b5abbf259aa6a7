"""A ledger with thirteen sealed intervals, in which shop has too many tenants to keep apart, and mail has two."""

import contextlib
from pathlib import Path

from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import count_vector_of
from fivenines_core.wire.series import Reading, Series
from tests.collector.ledger import packed_rows

HOUR = 1_764_158_400
TENANTS = 210
ODD_NAME = '=a/../<b>"é" & c'
REQUESTS_PER_ZONE = {f"shop/t{number}": 50 for number in range(TENANTS)} | {
    f"shop/{ODD_NAME}": 50,
    "shop/large": 100_000,
    "shop/other": 1,
    "mail/large": 1_000,
    "mail/small": 1,
}


def write_tenants(folder: Path, hour: int = HOUR, of_t7: Outcome = Outcome.SERVER_FAULT, zones=("az1",)) -> None:
    """Write the ledger. In its third interval, the tenant t7 has the outcome ``of_t7`` in these of two zones."""
    with contextlib.closing(Ledger(folder)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)

        def row(table: str, zone: str, outcome: Outcome) -> tuple:
            series = Series(source=Source.SERVER, host=zone, zone=zone, operation=OperationClass.CHECK, resource=table)
            reading = Reading(series=series, at=hour, counts={outcome: REQUESTS_PER_ZONE[table]})
            return (registry.intern(series), 0), count_vector_of(reading)

        healthy = dict(row(table, zone, Outcome.SUCCESS) for table in REQUESTS_PER_ZONE for zone in ("az1", "az2"))
        bodies = [packed_rows.pack(healthy)] * 13
        bodies[2] = packed_rows.pack(healthy | dict(row("shop/t7", zone, of_t7) for zone in zones))
        for number, body in enumerate(bodies):
            start = hour + 300 * number
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (start, start + 900, body, body))
