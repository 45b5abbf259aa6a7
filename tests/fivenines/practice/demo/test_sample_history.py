"""The demo's sample history adds up, is marked, and is set aside for anything real."""

import datetime as dt
import time

import aiohttp
import pytest

from cfa.reports.generating.customers import CustomerFigures
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from fivenines.clients.records import Records
from fivenines.config import parse
from fivenines.embedded import secrets
from fivenines.embedded.sample_folders import sample_end, set_sample_aside
from fivenines.embedded.wiring import resolve_monitoring
from fivenines.practice.commands.demo import resolve_demo
from fivenines.practice.demo.sample.engine_state import write_sample_engine_state
from fivenines.practice.demo.sample.ledger import write_sample_ledger
from fivenines.practice.demo.sample.story import SAMPLE_SECONDS, end_of_sample, sample_outages
from fivenines.practice.demo.sample_settings import plan_sample
from fivenines_core.io.data_folder import lock
from tests.fivenines.components import running
from tests.ports import free_port

MONDAY = dt.datetime(2026, 10, 26, tzinfo=dt.UTC).timestamp()
"""Berlin's clocks were set back on the day before."""
OWN_CHECK = "canary: {checks: [{kind: http, name: own, url: 'http://127.0.0.1:9/'}]}"
OWN_ENDPOINT = "canary: {endpoints: [{name: own, host: 127.0.0.1, port: 9}]}"


def settings(folder, text=""):
    return parse(f"state_dir: {folder}\n{text}", "fivenines.yaml")


def first_start(folder, now, text=""):
    plan_sample(resolve_demo(settings(folder, text)), now)
    resolved = resolve_demo(settings(folder, text))
    write_sample_ledger(resolved)
    write_sample_engine_state(resolved)
    return resolved


@pytest.mark.parametrize("zone", ["UTC", "Europe/Berlin", "Pacific/Kiritimati"])
def test_at_any_hour_the_outages_lie_in_the_history_and_four_in_the_last_week(tmp_path, zone):
    config = resolve_demo(settings(tmp_path, f"time_zone: {zone}"))
    for hour in range(-24, 7 * 24):
        now = MONDAY + hour * 3600 + 60
        until = end_of_sample(now)
        outages = sample_outages(config, until)
        last_week = Period.week_of(Period.week_of(now, zone).start - 1, zone)
        assert all(until - SAMPLE_SECONDS < each.start < each.end < until for each in outages)
        assert sum(last_week.start < each.start < last_week.end for each in outages) == 4


@pytest.mark.slow
async def test_last_weeks_report_has_the_outages_once_and_says_that_they_are_made_up(tmp_path):
    now = MONDAY + 86_400
    config = first_start(tmp_path, now)
    records = Records.of(config)
    incidents = await records.read_incidents(0, now)
    record = await records.read_record(0, now)
    order = Order(config.cfa, config.cfa.default_report, Period.last_week(now), now, incidents, record)
    async with records.open_ledger() as ledger:
        report = await order.compute(ledger)

    assert report.sample_until == now - 3600
    assert len(report.incidents) == 4
    # A tenth of the requests failed for 480 s, and the login for 25 s. Background errors add a second or two.
    search, shop = sorted(report.uptime, key=lambda line: line.service)
    assert search.downtime_seconds == 120
    assert 48 + 25 < shop.downtime_seconds < 48 + 25 + 3
    assert not shop.uptime_estimated
    outages = [row for row in report.downtime if row.kind != "counted"]
    assert sorted(row.ended_at - row.began_at for row in outages) == [25, 120, 480]
    assert all(row.incident for row in outages)
    assert [line.part for line in report.parts if line.uptime_verdict == "missed"] == ["elm"]
    assert [row.name for row in report.customers_at_risk] == ["elm"]


@pytest.mark.slow
async def test_the_customers_month_is_counted_in_whole_minutes_without_an_estimate(tmp_path):
    config = first_start(tmp_path, MONDAY)
    records = Records.of(config)
    figures = CustomerFigures(config.cfa, await records.read_record(0, MONDAY), MONDAY)
    async with records.open_ledger() as ledger:
        (elm,) = await figures.rows(ledger, Period.containing(MONDAY, "month", "UTC"))

    # Eight minutes of its own, one of the balancer, and one for each of two deployments. Of the search's two
    # minutes, one lies within those eight.
    (line,) = elm.lines
    assert (line.downtime_seconds, line.estimated_downtime_seconds, line.credit_percent) == (12 * 60, 0, 10)
    assert config.cfa.inventory.groups() == {"Storefront": ["demo-shop", "demo-search"]}
    assert not line.uptime_estimated


@pytest.mark.parametrize("text", [OWN_CHECK, OWN_ENDPOINT, "traffic: {requests_per_second: 0}"])
def test_only_a_plain_demo_gets_or_keeps_it(tmp_path, text):
    assert first_start(tmp_path, MONDAY, text).collector.sample_until is None
    assert not list(tmp_path.iterdir())
    plan_sample(resolve_demo(settings(tmp_path)), MONDAY)
    assert resolve_demo(settings(tmp_path)).collector.sample_until == MONDAY - 3600
    assert resolve_demo(settings(tmp_path, text)).collector.sample_until is None


def test_a_folder_with_data_neither_gets_it_nor_is_set_aside(tmp_path):
    database = tmp_path / "cfa/cfa.sqlite"
    database.parent.mkdir()
    database.touch()
    assert first_start(tmp_path, MONDAY).collector.sample_until is None
    set_sample_aside(database.parent)
    assert sorted(tmp_path.rglob("*")) == [database.parent, database]


def test_the_folder_of_a_running_demo_stays(tmp_path):
    plan_sample(resolve_demo(settings(tmp_path)), MONDAY)
    with lock(tmp_path / "cfa", "alarm engine"), pytest.raises(OSError, match="is in use"):
        set_sample_aside(tmp_path / "cfa")
    assert sample_end(tmp_path / "cfa") == MONDAY - 3600


@pytest.mark.slow
async def test_a_real_service_in_the_same_folder_gets_nothing_of_it_even_under_the_shops_name(tmp_path):
    first_start(tmp_path, time.time())
    ports = f"collector: {{port: {free_port()}}}\ncfa: {{port: {free_port()}}}"
    own = resolve_monitoring(settings(tmp_path, f"services: {{demo-shop: 'http://127.0.0.1:9/'}}\n{ports}"), tmp_path)
    secrets.ensure(tmp_path)
    async with running("collector", own), running("cfa", own), aiohttp.ClientSession() as session:
        week = Period.last_week(time.time()).name
        async with session.get(f"http://127.0.0.1:{own.cfa.port}/v1/report?week={week}") as response:
            report = await response.json()
        async with session.get(f"http://127.0.0.1:{own.cfa.port}/v1/services") as response:
            (service,) = (await response.json())["services"]

    assert (report["sample_until"], report["incidents"], report["timeline"]) == (None, [], [])
    assert (service["uptime"], service["good"], service["bad"]) == (None, 0, 0)
    assert len(list(tmp_path.glob("collector-demo-*/ledger.db"))) == 1
    assert len(list(tmp_path.glob("cfa-demo-*/cfa.sqlite"))) == 1
