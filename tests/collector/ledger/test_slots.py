"""The ledger says when within five minutes the requests of a failing service were made."""

import contextlib
import random
import shutil
import sqlite3
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from msgspec import structs

from collector.ingest.submission import ScrapeSubmission
from collector.ledger import rebuild, slot_tables
from collector.ledger.file import database_path
from collector.ledger.housekeeping import Housekeeper, delete_expired, settle_slots
from collector.ledger.ledger import Ledger
from collector.ledger.past_counts import PastCounts
from collector.ledger.slot_sums import SlotSums, totals_of
from collector.ledger.slot_tables import QUIET_SECONDS, QuietIntervals
from collector.queries.ledger import LedgerReader
from collector.verify import verify
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.interval import BAD_MINUTE_SHARE
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.totals import KINDS, merge_totals
from tests.collector.history.history_samples import DAY
from tests.collector.ledger.ledger_samples import query
from tests.collector.ledger.sealing_world import World
from tests.promises.services_stack import unpack

API = Series(source=Source.SERVER, host="host", zone="", operation=OperationClass.CHECK, resource="api")
END = DAY + 7_200


@pytest.fixture
async def world(tmp_path):
    world = World(tmp_path)
    yield world
    await world.close()


def sample(since, until, good=(), failed=(), series=API):
    counts = {Outcome.SUCCESS: dict(good), Outcome.SERVER_FAULT: dict(failed)}
    return PartReadings(series=series, at=DAY + until - 1, covered_seconds=until - since, counts=counts)


HEALTHY = sample(0, 10, good={"acme": 5, "big": 1_000})
FAILING = sample(200, 210, good={"big": 1_000}, failed={"acme": 2})


def cells(totals):
    totals = merge_totals([totals])
    return {
        (totals.keys[key].resource, start - DAY): {
            name: count for name, count in zip(KINDS[totals.kind], counts, strict=True) if count
        }
        for key, start, counts in zip(totals.key, totals.start.tolist(), totals.counts.T.tolist(), strict=True)
    }


def sums_of(*samples):
    sums = SlotSums()
    for each in samples:
        sums.add_parts(each)
    return sums


def expected(*samples):
    return cells(sums_of(*samples).totals())


async def count(world, *samples):
    await world.writer.submit(ScrapeSubmission(zone="", by_part=samples))
    await world.writer.commit_pending()


async def slots(world, parts="all"):
    return cells(await world.reader.totals("slots", DAY, END, parts))


async def settle_at(world, quiet, now):
    await world.seal(END)
    while await world.writer.work(partial(settle_slots, quiet=quiet, now=now, kept_share=world.config.kept_share)):
        pass


async def settle(world):
    quiet = QuietIntervals()
    await settle_at(world, quiet, 0)
    await settle_at(world, quiet, QUIET_SECONDS)
    assert query(world.config.data_dir, "SELECT * FROM recent_slots") == []


async def test_a_failing_part_and_its_service_have_slots(world):
    await count(world, HEALTHY)
    assert await slots(world) == {}
    await count(world, FAILING)
    failures = {"failed_20": 2_000, "booked_failed": 2_000}
    own = {("api/", 0): {"good_0": 1_005_000, "good_20": 1_000_000, "booked_good": 2_005_000, **failures}}
    for _ in ("recent", "settled"):
        assert await slots(world) == {**own, ("api/acme", 0): {"good_0": 5_000, "booked_good": 5_000, **failures}}
        assert await slots(world, "large") == own
        await settle(world)


@pytest.mark.slow
@pytest.mark.parametrize(("share", "failed"), [(0.05, 500), (0.035, 350), (0.01, 100), (0.0007, 7), (0.0, 1)])
async def test_a_minute_exactly_at_a_contracts_threshold_is_kept_everywhere(tmp_path, share, failed):
    world = World(tmp_path, kept_share=share)
    good = 10_000 - failed
    wanted = {("api/", 0), ("api/at", 0)}
    try:
        await count(world, sample(0, 60, {"at": good, "below": good + 1}, {"at": failed, "below": failed - 1}))
        assert set(await slots(world)) == wanted
        await world.seal(END)
        await world.keep(END + 3_600)
        assert set(cells(world.history.totals("slots", DAY, END))) == wanted
        await settle(world)
        with contextlib.closing(LedgerReader(tmp_path)) as without_the_contract:
            assert set(cells(await without_the_contract.totals("slots", DAY, END))) == wanted
    finally:
        await world.close()


def test_a_sample_is_spread_over_its_time_and_booked_where_it_ends():
    assert expected(sample(290, 305, failed={"requests": 3})) == {
        ("api/", 0): {"failed_29": 2_000},
        ("api/", 300): {"failed_0": 1_000, "booked_failed": 3_000},
    }


@pytest.mark.parametrize("series", [structs.replace(API, source=Source.CANARY), structs.replace(API, node="n1")])
def test_only_real_requests_have_slots(series):
    assert expected(replace(FAILING, series=series)) == {}


async def test_a_late_count_is_booked_like_its_five_minute_counts(world):
    await count(world, sample(100, 1_000, good={"acme": 31}, failed={"acme": 17}))
    rows = await slots(world)
    for place, counts in cells(await world.reader.totals("tables", DAY, END)).items():
        assert rows[place]["booked_good"] == 1_000 * counts["success"]
        assert rows[place]["booked_failed"] == 1_000 * counts["server_fault"]
    assert sum(row["late_failed"] for (table, _), row in rows.items() if table == "api/") == 17_000


async def test_pushed_counts_give_the_same_slots_as_scraped_ones(world):
    await world.ingest([*HEALTHY.readings(), *FAILING.readings()])
    assert await slots(world) == expected(HEALTHY, FAILING)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_batches_and_kills_change_no_slot(tmp_path, seed):
    rng = random.Random(seed)
    samples = [
        sample(at, at + rng.choice([1, 15, 60, 400]), {rng.choice("abc"): 30}, {rng.choice("abc"): rng.randrange(2)})
        for at in rng.sample(range(1_500), 40)
    ]
    folder = tmp_path / "first"
    for first in range(0, 40, 10):
        with contextlib.closing(Ledger(folder)) as ledger:
            ledger.seal(at=END, after_seconds=600, reopened=True, limit=100)
            settle_slots(ledger, quiet=QuietIntervals(), now=first * QUIET_SECONDS, kept_share=BAD_MINUTE_SHARE)
            for each in samples[first : first + 10]:
                ledger.apply([ScrapeSubmission(zone="", by_part=(each,))], at=END, relaxed=True)
                if rng.random() < 0.3:
                    ledger.commit_pending()
            folder = shutil.copytree(folder, tmp_path / f"killed-{first}")
    with contextlib.closing(Ledger(folder)), contextlib.closing(LedgerReader(folder)) as reader:
        assert cells(await reader.totals("slots", DAY, END)) == expected(*samples)


async def test_healthy_slots_wait_while_a_backlog_arrives(world):
    quiet = QuietIntervals()
    for batch in range(3):
        await count(world, HEALTHY)
        await settle_at(world, quiet, batch * (QUIET_SECONDS - 1))
    await count(world, FAILING)
    assert await slots(world) == expected(HEALTHY, HEALTHY, HEALTHY, FAILING)


async def test_later_lines_are_judged_alone_or_added_to_the_kept_rows(world):
    for each in (HEALTHY, FAILING, HEALTHY):
        await count(world, each)
        await settle(world)
    assert await slots(world) == expected(FAILING, HEALTHY)


async def test_too_many_recent_slots_are_settled_early(world, tmp_path, monkeypatch):
    monkeypatch.setattr(slot_tables, "RECENT_BYTES_MAX", 0)
    await count(world, FAILING, sample(7_000, 7_010, good={"acme": 1}))
    await Housekeeper(world.config, world.writer, world.metrics)._run_round(END)
    assert query(tmp_path, "SELECT start FROM recent_slots") == [(DAY + 6_900,)]  # it is still open
    assert await slots(world) == expected(FAILING)


async def test_the_past_meets_the_first_live_interval(world):
    await count(world, FAILING)
    span = (DAY, DAY + 100)
    series = [reading.series for reading in HEALTHY.readings()]
    rows = np.array([[DAY, 0, 5, 0, 0], [DAY, 1, 1_000, 0, 0]])
    past = PastCounts(span, [span], series, rows, totals_of(sums_of(HEALTHY).sheets))
    await world.writer.work(lambda ledger: ledger.add_past(past, ScrapeSubmission(zone=""), at=END, after_seconds=600))
    assert await slots(world) == expected(HEALTHY, FAILING)


async def test_slots_follow_a_rename(world, tmp_path):
    await count(world, replace(FAILING, series=structs.replace(API, resource="old")), FAILING)
    with contextlib.closing(LedgerReader(tmp_path, renames=Renames({"old": "api"}))) as reader:
        assert cells(await reader.totals("slots", DAY, END)) == expected(FAILING, FAILING)


async def test_slots_expire_with_their_intervals(world):
    await count(world, FAILING)
    await settle(world)
    await count(world, FAILING)
    at = END + world.config.interval_retention_seconds
    await world.writer.work(partial(delete_expired, config=world.config, at=at))
    assert await slots(world) == {}


@pytest.mark.slow
async def test_the_history_has_the_newest_slots(world, tmp_path):
    later = sample(900, 910, failed={"big": 1})
    for samples in ((FAILING, later), (HEALTHY,)):
        await count(world, *samples)
        await settle(world)
        await world.keep(END + 3_600)
    wanted = expected(HEALTHY, FAILING, later)
    assert cells(world.history.totals("slots", DAY, END)) == wanted
    assert await slots(world) == wanted
    assert verify([(tmp_path, world.history.storage)]).findings == []
    with world.ledger.transaction() as database:
        database.execute("DELETE FROM slots")
    assert await slots(world) == wanted


async def test_hosts_name_the_failing_client_wherever_its_counts_are(world):
    client = structs.replace(API, source=Source.CUSTOMER, host="laptop", zone="az1")
    await count(world, HEALTHY, sample(0, 10, {"acme": 1}, {"acme": 2}, client))
    answers = [await world.reader.totals("hosts", DAY, END)]
    for move in (world.seal, world.keep):
        await move(END)
        answers.append(await world.reader.totals("hosts", DAY, END))
    for hosts in answers:
        assert [(key.zone, key.host) for key in hosts.keys] == [("az1", "laptop")]
        assert cells(hosts) == {("api/acme", 0): {"success": 1, "server_fault": 2}}


async def test_a_repair_drops_only_damaged_slots(world, tmp_path):
    settled = sample(300, 310, failed={"acme": 1})
    recent = sample(600, 610, failed={"acme": 1})
    await count(world, FAILING, settled)
    await settle(world)
    await count(world, recent)
    with world.ledger.transaction() as database:
        database.execute("UPDATE slots SET parts = x'00' WHERE start = ?", (DAY,))
    assert len(verify([(tmp_path, None)]).findings) == 1
    with pytest.raises(sqlite3.DatabaseError, match="slots is damaged"):
        await slots(world)
    rebuilt = rebuild.write_copy(database_path(tmp_path), world.ledger.name)
    await world.writer.work(lambda ledger: ledger.replace_file(rebuilt))
    assert rebuilt.incomplete == {"slots"}
    assert await slots(world) == expected(settled, recent)


@pytest.mark.slow
async def test_a_ledger_from_before_slots_is_read_before_and_after_its_upgrade(tmp_path):
    unpack(tmp_path, "86820ba9-tenants")
    folder = tmp_path / "centre/state/collector"
    assert rebuild.find_damage(database_path(folder), thorough=True) == ""
    with contextlib.closing(LedgerReader(folder)) as reader:
        assert cells(await reader.totals("slots", DAY, END)) == {}
        with contextlib.closing(Ledger(folder)) as ledger:
            ledger.apply([ScrapeSubmission(zone="", by_part=(FAILING,))], at=END)
        assert cells(await reader.totals("slots", DAY, END)) == expected(FAILING)
