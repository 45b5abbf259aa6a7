"""Counts that are stored under a former name are read under the current one."""

import contextlib

import pytest

from collector.ledger.exclusion import Exclusion
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import OperationClass, Outcome
from fivenines_core.wire.series import Reading
from tests.collector.history.history_samples import DAY
from tests.collector.ledger.sealing_world import World
from tests.collector.samples import make_batch, make_series

RENAMES = Renames({"shop": "market"})
STORED = [("shop", OperationClass.CHECK), ("market", OperationClass.CHECK), ("shop/cart", OperationClass.CHECK)]
STORED += [("shop", OperationClass.WRITE)]


def readings(at):
    series = (make_series(resource=table, operation=operation) for table, operation in STORED)
    return [Reading(series=own, at=at, counts={Outcome.SUCCESS: 10**index}) for index, own in enumerate(series)]


def sums(totals):
    by_key = {}
    for number, count in zip(totals.key.tolist(), totals.counts.sum(axis=0).tolist(), strict=True):
        key = (totals.keys[number].resource, totals.keys[number].excluded)
        by_key[key] = by_key.get(key, 0) + count
    return by_key


@pytest.mark.slow
async def test_the_file_and_the_history_are_read_under_current_names(tmp_path):
    world = World(tmp_path)
    await world.ingest(readings(DAY))
    await world.seal(DAY + 90_000)
    await world.keep(DAY + 90_000)
    await world.ingest(readings(DAY + 7_200))
    with contextlib.closing(LedgerReader(tmp_path, world.history, renames=RENAMES)) as reader:
        assert world.history.catalog.starts(world.ledger.name, DAY, DAY + 300)
        expected = {("market", False): 22, ("market/cart", False): 200, ("shop", False): 2_000}
        assert sums(await reader.totals("tables", DAY, DAY + 9_000)) == expected
        assert sums(await reader.totals("tables", DAY, DAY + 9_000, where={"table": "market"})) == {
            ("market", False): 22
        }
    await world.close()


@pytest.mark.parametrize("name", ["shop", "market", "blog,shop", "market, blog"])
async def test_an_exclusion_under_either_name_covers_both_also_in_a_list(tmp_path, name):
    with contextlib.closing(Ledger(tmp_path, renames=RENAMES)) as ledger:
        ledger.apply([make_batch(1, at=DAY, readings=tuple(readings(DAY)))], at=DAY)
        ledger.exclude(
            Exclusion(start=DAY, end=DAY + 300, where=(("service", name),), reason="r", who="a", made_at=DAY)
        )
        ledger.seal(at=DAY + 90_000, after_seconds=600, reopened=True, limit=10)
        with contextlib.closing(LedgerReader(tmp_path, renames=RENAMES)) as reader:
            totals = await reader.totals("tables", DAY, DAY + 300)
    assert sums(totals) == {("market", True): 11, ("market/cart", True): 100, ("shop", False): 1_000}
