"""A finished period's report is kept until something changes it."""

import asyncio
import contextlib
import itertools
import math
import time
from dataclasses import replace
from types import SimpleNamespace

import aiohttp
import msgspec
import pytest
from msgspec import structs

from cfa.reports import routes
from cfa.reports.generating.fingerprint import AROUND_SECONDS, fingerprint_of
from cfa.reports.generating.job_process import Output
from cfa.reports.generating.order import Order
from cfa.reports.model.incidents import ReportedIncident
from cfa.reports.model.period import Period
from cfa.services.live import LiveUptime
from cfa.statistics.run_tally import RunTally
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import FailingTime, RecordedOutage, WatchedTime
from collector.config import CollectorConfig
from fivenines.config import parse
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.exclusion import IncidentExclusion
from tests.cfa.api.running_engine import collector, engine, post
from tests.cfa.process_support import config_for, get
from tests.cfa.sample_report import outage
from tests.collector import samples
from tests.collector.tenant_ledger import write_tenants
from tests.ports import free_port

SETTINGS = """
services:
  shop:
    counters: {scrape: "127.0.0.1:9", total: requests_total, bad: 'code=~"5.."', part: tenant}
"""
NOW = time.time()
DAY = Period.containing(NOW - 3 * 86_400, "day")
SINCE = DAY.start - 28 * 86_400
UNTIL = DAY.end + AROUND_SECONDS
REPORT = f"/v1/report?week={DAY.name}"
INCIDENT = ReportedIncident.of(outage(DAY.start, 60, 60, "a note", service="shop"))


def shop_config(folder, client):
    return config_for(folder, client.base).model_copy(update={"inventory": parse(SETTINGS, "f").cfa.inventory})


@contextlib.asynccontextmanager
async def shop(folder):
    write_tenants(folder / "ledger", DAY.start)
    # Sealing the present would fill the gap since these counts, in the middle of the test.
    settings = CollectorConfig(port=free_port(), data_dir=folder / "ledger")
    async with samples.running(settings) as client, engine(shop_config(folder, client)) as config:
        yield client, config


@pytest.fixture
def numbered(monkeypatch):
    """Makes each report the number of its computation, because a real one takes seconds."""
    numbers = itertools.count(1)
    job = SimpleNamespace(read_until=0)

    async def compute(*_, **__):
        return Output(b"%d" % next(numbers), read_until=job.read_until)

    monkeypatch.setattr(routes, "run_in_child", compute)
    return job


async def answers(config, *paths):
    return [(await get(config, path))[1] for path in paths]


@pytest.mark.slow
async def test_it_outlasts_new_counts_but_an_exclusion_and_its_undoing_show_at_once(tmp_path):
    async def downtime_after(**exclusion):
        body = {"who": "ann", "reason": "a test", **exclusion}
        async with aiohttp.request("POST", f"{client.base}/v1/exclusions", json=body, raise_for_status=True):
            return (await get(config, path))[1]["uptime"][0]["downtime_seconds"]

    path = f"{REPORT}&service=shop/t7"
    async with shop(tmp_path) as (client, config):
        await post(client, 1, time.time(), 5, 0)
        async with asyncio.timeout(60):  # the very first result ends the time that is estimated
            while not (await get(config, "/v1/report/outages"))[1]["watched"]["running"]:
                pass
        _, first = await get(config, path)
        await post(client, 2, time.time(), 5, 5)
        assert (await get(config, path))[1] == first
        assert await downtime_after(start=DAY.start, end=DAY.start + 1800) == 0
        assert await downtime_after(undoes=1) == first["uptime"][0]["downtime_seconds"] == 150


@pytest.mark.slow
@pytest.mark.usefixtures("numbered")
async def test_each_audience_selection_and_period_has_its_own_and_a_running_period_has_none(tmp_path):
    selections = ("", "&service=shop", "&service=shop&public=true", "&service=shop/t7", "&service=shop/t8")
    paths = [*(REPORT + each for each in selections), f"/v1/report?week={Period.week_of(SINCE).name}"]
    async with shop(tmp_path) as (_, config):
        assert await answers(config, *paths, *paths) == [1, 2, 3, 4, 5, 6] * 2
        running = f"/v1/report?week={Period.week_of(time.time()).name}"
        assert await answers(config, running, running) == [7, 8]


@pytest.mark.slow
@pytest.mark.usefixtures("numbered")
@pytest.mark.parametrize("limit", ["MAX_KEPT", "MAX_KEPT_BYTES"])
async def test_the_oldest_makes_room(tmp_path, monkeypatch, limit):
    monkeypatch.setattr(routes, limit, 2)
    async with shop(tmp_path) as (_, config):
        assert await answers(config, *(f"{REPORT}&service=shop/{part}" for part in "abcba")) == [1, 2, 3, 2, 4]


@pytest.mark.slow
@pytest.mark.usefixtures("numbered")
@pytest.mark.parametrize("seconds_into_day", [-7_200, 600, 86_400 + 1_800])
async def test_late_counts_in_and_around_the_period_discard_it(tmp_path, seconds_into_day):
    async with shop(tmp_path) as (client, config):
        assert await answers(config, REPORT, REPORT) == [1, 1]
        await post(client, 1, DAY.start + seconds_into_day, 5, 5)
        assert await answers(config, REPORT) == [2]


@pytest.mark.slow
async def test_late_counts_discard_it_as_far_after_the_period_as_it_has_read(tmp_path, numbered):
    numbered.read_until = DAY.end + 86_400
    async with shop(tmp_path) as (client, config):
        assert await answers(config, REPORT, REPORT) == [1, 1]
        await post(client, 1, DAY.end + 80_000, 5, 5)
        assert await answers(config, REPORT) == [2]


@pytest.mark.slow
@pytest.mark.parametrize(("seconds", "second_answer"), [(3_600, 1), (0, 2)])
async def test_it_expires_if_it_has_read_up_to_the_present(tmp_path, monkeypatch, numbered, seconds, second_answer):
    numbered.read_until = time.time() + 3_600
    monkeypatch.setattr(routes, "GROWING_SECONDS", seconds)
    async with shop(tmp_path) as (_, config):
        assert await answers(config, REPORT, REPORT) == [1, second_answer]


def order_at(config, now):
    always = [(SINCE, now)]
    watched = WatchedTime(always, {"shop": always}, {"shop": always}, logged_until={"shop": now})
    runs = RunTally()
    runs.end("run", now, now, has_succeeded=True)
    record = UptimeRecord(since=SINCE, watched=watched, job_runs={"backup": runs})
    return Order(config, config.default_report, DAY, now, [INCIDENT], record)


def with_events(order, at):
    """Yields the order with each kind of event that the engine records."""
    down = RecordedOutage(id="a", service="shop", started_at=at, stretches=(Stretch(at, at + 60, 1.0),))
    failing = FailingTime(id="b", service="shop", source="servers", started_at=at, ended_at=at + 60)
    for field, value in {
        "outages": {"shop": {"a": down}},
        "failing_times": {"shop": {"b": failing}},
        "windows": [Excuse(at, at + 60, {})],
        "watched": structs.replace(order.record.watched, running=[(SINCE, at), (at + 60, order.now)]),
    }.items():
        yield replace(order, record=structs.replace(order.record, **{field: value}))


async def test_the_engines_records_discard_it_unless_they_are_about_later_days(tmp_path):
    async with collector(tmp_path / "ledger") as client:
        order = order_at(shop_config(tmp_path, client), NOW)
        first = await fingerprint_of(order, UNTIL)
        assert first is not None
        for later in with_events(order_at(order.config, NOW + 86_400), NOW):
            assert await fingerprint_of(later, UNTIL) == first

        exclusion = IncidentExclusion(incident=INCIDENT.id, service=None, at=NOW, by="ann", reason="a test")
        for changed in (
            *with_events(order, SINCE + 60),
            *with_events(order, DAY.end + 60),
            replace(order, incidents=[replace(INCIDENT, notes=("another note",))]),
            replace(order, record=structs.replace(order.record, excluded=[exclusion])),
        ):
            assert await fingerprint_of(changed, UNTIL) not in (first, None)
        assert await fingerprint_of(replace(order, incidents=[replace(INCIDENT, closed_at=None)]), UNTIL) is None


@pytest.mark.slow
async def test_another_ledger_with_the_same_versions_discards_it(tmp_path):
    fingerprints = set()
    for name in ("first", "second"):
        write_tenants(tmp_path / name, DAY.start)
        async with collector(tmp_path / name) as client:
            fingerprints.add(await fingerprint_of(order_at(shop_config(tmp_path, client), NOW), UNTIL))
    assert len(fingerprints) == 2


@pytest.mark.slow
async def test_the_record_can_be_read_back_while_no_counts_by_part_are_expected(tmp_path, monkeypatch):
    async def record(_self, _since):
        return UptimeRecord(parts_counted_until={"quiet": math.inf, "busy": 5.0})

    async with shop(tmp_path) as (_, config):
        monkeypatch.setattr(LiveUptime, "record", record)
        _, body = await get(config, "/v1/report/outages")
    assert msgspec.convert(body, UptimeRecord, strict=False).parts_counted_until == {"busy": 5.0}
