"""Availability and latency by location: the same figures on every surface, from a real collector and alarm engine."""

import asyncio
import csv
import time
from dataclasses import replace

import pytest
from aiohttp import web

from cfa.api import by_location
from cfa.config import CfaConfig
from cfa.feeds.port import FeedUnavailable
from cfa.reports.generating.build import ReportTerms
from cfa.reports.generating.collectors import open_collectors
from cfa.reports.generating.compute import compute_report
from cfa.reports.model.period import Period
from cfa.reports.rendering.sheets import write_csv
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.wire.categories import Level, OperationClass, Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.series import Reading
from fivenines_core.wire.totals import sum_rows
from tests.cfa.api.running_engine import collector, engine
from tests.cfa.api.screens import console_pages, printed
from tests.cfa.process_support import config_for, get
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.from_rows import build_report
from tests.cfa.shell_world import eventually, serving
from tests.collector import samples
from tests.dashboards.console.page_support import text_of
from tests.ports import free_port

DAY = Period.parse("2025-11-26")


def inventory(every=60.0):
    """The shop runs everywhere, and mail in az1 only."""
    services = {
        name: MonitoredService(
            name=name,
            objective=0.999,
            checks={name: MonitoredCheck(id=name, interval_seconds=every, timeout_seconds=5, locations=chosen)},
        )
        for name, chosen in {"shop": (), "mail": ("az1",)}.items()
    }
    return Inventory(services, locations=("az1", "az2", "az3"))


def reading(location, service, at, good, bad=0, *, bucket=4, **changes):
    series = samples.make_series(
        f"{location}-canary-1", resource=service, check=service, operation=OperationClass.CHECK, **changes
    )
    latency = tuple(good * (number == bucket) for number in range(13))
    return Reading(series=series, at=int(at), counts={Outcome.SUCCESS: good, Outcome.TIMEOUT: bad}, latency=latency)


def row(*arguments, **changes):
    probes = reading(*arguments)
    counts = {"counts": probes.counts, "latency": probes.latency}
    return IntervalRow(series=probes.series, start=probes.at, version=1, **counts, **changes)


def report_of(rows, every=60.0):
    terms = ReportTerms(region="local", objective=0.999, resources={}, inventory=inventory(every))
    return build_report(terms, DAY, rows, now=DAY.end + 1000)


@pytest.mark.slow
async def test_every_surface_shows_the_same_figures(tmp_path, monkeypatch):
    """az3 has no data, retries do not count, and the two collectors' counts are added."""
    monkeypatch.setattr(by_location, "WAIT_SECONDS", 60.0)
    monkeypatch.setattr("dashboards.console.engine_client.AlarmEngineClient.get.__defaults__", (60.0,))
    then = time.time() - 600
    retry = reading("az2", "shop", then, 0, 50, level=Level.CONFIRM)
    async with collector(tmp_path / "a") as a, collector(tmp_path / "b") as b:
        for client, location, readings in (
            (a, "az1", (reading("az1", "shop", then, 100), reading("az1", "mail", then, 100))),
            (a, "az2", (reading("az2", "shop", then, 50, 10, bucket=7), retry)),
            (b, "az2", (reading("az2", "shop", then, 40, bucket=7),)),
        ):
            assert (await client.post(samples.make_batch(1, host=f"{location}-canary-1", readings=readings)))[0] == 200
        config = config_for(tmp_path, a.base, more_ledgers=(b.base,), services={"shop": 60, "mail": 60})
        async with engine(config.model_copy(update={"inventory": inventory()})) as config:
            shop = (await get(config, "/v1/by-location?service=shop"))[1]["locations"]
            for span in ("1h", "30d"):
                assert (await get(config, f"/v1/by-location?service=shop&range={span}"))[1]["locations"] == shop
            assert (await get(config, "/v1/by-location?service=none"))[0] == 404
            assert (await get(config, "/v1/by-location?range=1y"))[0] == 400
            screens = [await asyncio.to_thread(printed, config, name) for name in ("shop", "mail", None)]
            pages = await console_pages(config, "/services/shop", "/services/mail", "/locations")
            metrics = (await get(config, "/metrics"))[1]
        async with open_collectors(config) as ledgers:
            day = Period.parse(time.strftime("%Y-%m-%d", time.gmtime(then)))
            report = await compute_report(config, day, ledgers, (), time.time())

    expected = [("az2", 100, 10, 0.9, 150, 199), ("az3", 0, 0, None, None, None), ("az1", 100, 0, 1, 15, 19.9)]
    assert [
        (r["location"], r["good"] + r["bad"], r["bad"], r["availability"], r["p50_ms"], r["p99_ms"]) for r in shop
    ] == expected
    assert [
        (r.location, r.n, r.bad, r.ratio, r.p50_ms, r.p99_ms) for r in report.locations if r.scope == "shop"
    ] == expected
    assert "az2 90.00 % 150 ms 199 ms 10 of 100 az3 no data az1 100 % 15 ms 20 ms 0 of 100" in screens[0]
    assert "az2 90.00 % 10 of 100 150 ms 199 ms az3 no data az1 100 % 0 of 100 15 ms 20 ms" in pages[0]
    assert all("Not probed from az2 and az3." in text for text in (screens[1], pages[1]))
    assert "az1 100 % 15 ms 20 ms 0 of 200" in screens[2]
    assert "100 % 0 of 200 15 ms 20 ms" in pages[2]
    assert 'cfa_location_availability_ratio{location="az2"} 0.9\n' in metrics
    assert 'cfa_location_latency_seconds{location="az2",quantile="0.5"} 0.15\n' in metrics
    assert 'cfa_location_availability_ratio{location="az3"}' not in metrics


async def test_a_slow_ledger_delays_no_request_and_a_dead_one_gives_no_figures(tmp_path, monkeypatch):
    monkeypatch.setattr(by_location, "WAIT_SECONDS", 0.0)
    released, read_points = asyncio.Event(), by_location.read_points

    async def slow(*arguments, **options):
        await released.wait()
        return await read_points(*arguments, **options)

    async def has_loaded():
        return not (await get(config, "/v1/by-location"))[1]["loading"]

    monkeypatch.setattr(by_location, "read_points", slow)
    down = f"http://127.0.0.1:{free_port()}"
    async with engine(config_for(tmp_path, down)) as config:
        assert not await has_loaded()
        released.set()
        await eventually(has_loaded, 60)
        figures = (await get(config, "/v1/by-location"))[1]
    assert (figures["locations"], figures["ledgers_missing"]) == (None, [down])


@pytest.mark.slow
def test_the_reports_locations_add_up_and_show_unobserved_time(tmp_path):
    """az2 is untrusted for two hours, az3 never reports, and neither is to probe mail."""
    starts = range(DAY.start, DAY.end, 300)
    rows = [row("az1", service, at, 5) for at in starts for service in ("shop", "mail")]
    rows += [row("az2", "shop", at, 4, 1, untrusted=number < 24) for number, at in enumerate(starts)]
    report = report_of(rows)
    assert {(line.scope, line.location): line.unobserved_minutes for line in report.locations if line.scope} == {
        ("mail", "az1"): 0, ("shop", "az1"): 0, ("shop", "az2"): 120, ("shop", "az3"): 1440,
    }  # fmt: skip
    for total in report.totals:
        lines = [line for line in report.locations if line.scope == total.scope]
        assert (sum(line.n for line in lines), sum(line.bad for line in lines)) == (total.n, total.bad)
    assert sum(line.n for line in report.locations if not line.scope) == sum(total.n for total in report.totals)
    assert "az2 80.00 % 264 of 1,320 15 ms 20 ms 2 h az3 no data – – – all the time" in text_of(render(report))
    path = next(path for path in write_csv(report, tmp_path / "r") if path.name == "r-locations.csv")
    lines = csv.DictReader(path.read_text("utf-8-sig").splitlines())
    assert [line["ratio"] for line in lines if line["scope"] == "shop"] == ["0.8", "", "1.0"]


def test_the_time_between_rare_probes_is_observed():
    rows = [row("az1", "mail", DAY.start + hour * 3600 + 1800, 1) for hour in range(24) if hour != 5]
    assert [line.unobserved_minutes for line in report_of(rows, every=3600).locations if line.scope] == [60]


@pytest.mark.slow
def test_a_report_of_one_location_has_no_table_of_locations():
    report = report_of([row("az1", "mail", DAY.start, 5)])
    report = replace(report, locations=tuple(line for line in report.locations if line.location == "az1"))
    assert "By location" not in render(report) + render_mail_body(report, "")[0]


async def report_without_locations(status):
    """Compute a report over HTTP, from a collector that rejects the query for locations with this status."""

    async def totals(request):
        if request.query["kind"] == "locations":
            return web.json_response({"error": "kind"}, status=status)
        has_rows = int(request.query["start"]) <= DAY.start < int(request.query["end"])
        rows = [row("az1", "shop", DAY.start, 5)] if has_rows else []
        return web.Response(body=sum_rows(request.query["kind"], rows).encode())

    async def nothing(_request):
        return web.json_response([])

    collector = web.Application()
    collector.router.add_get("/v1/totals", totals)
    collector.router.add_get("/v1/exclusions", nothing)
    collector.router.add_get("/v1/unobserved", nothing)
    async with serving(collector) as url, open_collectors(CfaConfig(collector=url)) as ledgers:
        return await compute_report(CfaConfig(), DAY, ledgers, (), DAY.end + 1000)


async def test_a_collector_that_fails_one_query_gives_no_report():
    with pytest.raises(FeedUnavailable, match="HTTP 503"):
        await report_without_locations(status=503)
