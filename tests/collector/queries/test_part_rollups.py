"""Totals with less detail of parts are exact, whether or not their hour has been rolled up."""

import contextlib
import sqlite3
from collections import Counter
from pathlib import Path

import pytest

from collector.ledger.exclusion import Exclusion
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from collector.queries.rollup_file import FILE_NAME
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.stored_names import stored_value
from fivenines_core.wire.totals import KINDS
from tests.collector.tenant_ledger import HOUR, TENANTS, write_tenants

END = HOUR + 3900
OLD_FILE = Path(__file__).parents[2] / "recordings" / "part-rollups-0.5.0.db"
"""What that release has rolled up from the ledger of ``write_tenants``."""


@pytest.fixture
def reader(tmp_path):
    write_tenants(tmp_path)
    with contextlib.closing(LedgerReader(tmp_path)) as reader:
        yield reader


def requests_by(totals, name="table"):
    sums = Counter()
    for key, count in zip(totals.key.tolist(), totals.counts.sum(axis=0).tolist(), strict=True):
        sums[stored_value(totals.keys[key], name)] += count
    return sums


async def assert_exact(reader, start=HOUR):
    for kind in KINDS:
        everything, large = [await reader.totals(kind, start, END, parts) for parts in ("all", "large")]
        assert large.counts.sum(axis=1).tolist() == everything.counts.sum(axis=1).tolist()
        assert requests_by(large, "zone") == requests_by(everything, "zone")
        assert requests_by(large, "excluded") == requests_by(everything, "excluded")
    by_part = requests_by(await reader.totals("tables", start, END))
    assert requests_by(await reader.totals("tables", start, END, "summed")) == by_part
    failing = await reader.totals("tables", start, END, "failing")
    assert (requests_by(failing), failing.start.tolist()) == ({"shop/t7": 100}, [HOUR + 600])


@pytest.mark.slow
@pytest.mark.parametrize("start", [HOUR, HOUR + 600])
async def test_the_sums_are_the_same_before_and_after_the_roll_up(reader, start):
    await assert_exact(reader, start)
    await reader.roll_up_parts()
    await assert_exact(reader, start)


@pytest.mark.parametrize(("zones", "expected"), [(["az1"], {}), (["az1", "az2"], {"shop/t7": 100})])
async def test_a_part_with_only_left_out_requests_is_among_the_failing_ones(tmp_path, zones, expected):
    write_tenants(tmp_path, of_t7=Outcome.CUSTOMER_FAULT, zones=zones)
    with contextlib.closing(LedgerReader(tmp_path)) as reader:
        assert requests_by(await reader.totals("tables", HOUR, END, "failing")) == expected
        await reader.roll_up_parts()
        assert requests_by(await reader.totals("tables", HOUR, END, "failing")) == expected


async def test_only_the_small_parts_of_a_service_with_many_are_added_up(reader):
    names = requests_by(await reader.totals("tables", HOUR, END, "large")).keys()
    assert names == {"shop/", "shop/large", "shop/other", "mail/small", "mail/large"}


async def test_a_rolled_up_hour_is_not_read_from_the_ledger(reader, tmp_path):
    await reader.roll_up_parts()
    with contextlib.closing(Ledger(tmp_path)) as ledger, ledger.transaction() as database:
        database.execute("UPDATE sealed SET summary = x''")
    assert len((await reader.totals("tables", HOUR, HOUR + 3600, "summed")).keys) > TENANTS


async def test_an_hour_that_an_earlier_release_has_rolled_up_is_read(reader, tmp_path):
    expected = await reader.totals("tables", HOUR, HOUR + 3600, "summed")
    await reader.roll_up_parts()  # the old file's own list of hours names another ledger
    with contextlib.closing(sqlite3.connect(tmp_path / FILE_NAME)) as database, database:
        database.execute("ATTACH ? AS old", (str(OLD_FILE),))
        assert database.execute("REPLACE INTO rollups SELECT * FROM old.rollups").rowcount == 3
    with contextlib.closing(Ledger(tmp_path)) as ledger, ledger.transaction() as database:
        database.execute("UPDATE sealed SET summary = x''")
    assert requests_by(await reader.totals("tables", HOUR, HOUR + 3600, "summed")) == requests_by(expected)


async def test_a_correction_is_seen_at_once(reader, tmp_path):
    await reader.roll_up_parts()
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        ledger.exclude(
            Exclusion(start=HOUR, end=HOUR + 900, where=(("zone", "az1"),), reason="x", who="x", made_at=END)
        )
        assert ledger.seal(at=END + 900, after_seconds=0, reopened=True, limit=12)
    failing = await reader.totals("tables", HOUR, END, "failing")
    assert requests_by(failing, "excluded") == {True: 50, False: 50}


@pytest.mark.slow
async def test_a_damaged_file_is_ignored_and_then_replaced(reader, tmp_path):
    (tmp_path / FILE_NAME).write_bytes(b"damaged" * 1000)
    await assert_exact(reader)
    await reader.roll_up_parts()
    assert (tmp_path / FILE_NAME).read_bytes().startswith(b"SQLite")
