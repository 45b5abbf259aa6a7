"""The report's share of responses within a latency limit, from a real ledger."""

import csv
import json
import re
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.files import write_report
from cfa.reports.model.audience import Audience
from cfa.reports.model.public_fields import to_document
from cfa.reports.model.report import Report
from fivenines.config import parse
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading
from tests.cfa.reports.as_read import render, render_mail_body
from tests.cfa.reports.service_reports import WEEK, headline, report_of
from tests.collector.ledger.sealing_world import World
from tests.collector.samples import make_series

SLOW = {"slow": {"shop": {"limit_ms": 500, "objective": 0.99}}}


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[World]:
    """A collector's ledger."""
    found = World(tmp_path / "collector")
    yield found
    await found.close()


def answers(fast: int, slow: int, *, failed: int = 0, **changes: object) -> Reading:
    """Some came within 500 ms, some within 1000 ms, and some were no good answers."""
    series = make_series(**{"operation": OperationClass.CHECK, "resource": "shop", "check": "shop-health", **changes})
    latency = (0,) * 8 + (fast, slow, 0, 0, 0)
    counts = {Outcome.SUCCESS: fast + slow, Outcome.SERVER_FAULT: failed}
    return Reading(series=series, at=WEEK.start + 600, counts=counts, latency=latency)


def latency_figures(report: Report) -> dict[tuple[str, str], tuple[int, int, str]]:
    return {(one.scope, one.source): (one.n, one.slow, one.verdict) for one in report.latency}


@pytest.mark.slow
async def test_slow_responses_count_against_their_own_objective(world: World) -> None:
    """A slow response is not a failure, and a failure is not slow. The limit does not change availability."""
    await world.ingest([answers(900, 100, failed=1000)])
    report = await report_of(world, objectives=SLOW)
    assert latency_figures(report) == {("shop", "canary"): (1000, 100, "breach")}
    assert report.latency[0].ratio == 0.9
    assert (headline(report).ratio, headline(report).n) == (0.5, 2000)
    assert report.figures == (await report_of(world)).figures


@pytest.mark.slow
async def test_latency_is_reported_separately_for_each_source(world: World) -> None:
    """A service includes everything counted under its name, except confirmation probes."""
    customer = {
        "source": Source.CUSTOMER,
        "resource": "shop/orders",
        "operation": OperationClass.WRITE,
        "check": None,
    }
    await world.ingest(
        [
            answers(500, 0),
            answers(0, 7, level=Level.CONFIRM),
            answers(30, 20, **customer),
            answers(0, 50, **customer, level=Level.CALL),
            answers(9, 0, source=Source.SERVER, address="r1"),
            answers(0, 9, resource="home"),
        ]
    )
    assert latency_figures(await report_of(world, objectives=SLOW)) == {
        ("shop", "canary"): (500, 0, "ok"),
        ("shop", "customer"): (50, 20, "breach"),
        ("shop", "customer_call"): (50, 50, "breach"),
        ("shop", "server"): (9, 0, "not_enough_evidence"),
    }


@pytest.mark.slow
async def test_unmeasured_latency_is_never_shown_as_100_percent(world: World, tmp_path: Path) -> None:
    await world.ingest([answers(0, 0, failed=9)])
    report = await report_of(world, objectives=SLOW)
    assert latency_figures(report) == {("shop", "canary"): (0, 0, "unobserved")}
    row = re.search(r"<tr><td><strong>shop</strong>.*not measured.*", render(report))
    assert row is not None
    assert "100 %" not in row[0]
    write_report(report, ("csv", "json"), tmp_path)
    with (tmp_path / "fivenines-2025-W48-latency.csv").open(encoding="utf-8-sig") as file:
        (line,) = csv.DictReader(file)
    assert (line["scope"], line["ratio"], line["verdict"]) == ("shop", "", "unobserved")
    (same,) = json.loads((tmp_path / "fivenines-2025-W48.json").read_text())["latency"]
    assert (same["limit_ms"], same["ratio"]) == (500, None)


@pytest.mark.slow
async def test_the_page_shows_the_share_and_the_objective(world: World) -> None:
    """It says nothing about latency where no limit is set."""
    await world.ingest([answers(985, 15)])
    page = render(await report_of(world, objectives=SLOW))
    assert ">98.50 %</td><td>99 % within 500 ms</td>" in page
    assert "<h3>Latency</h3>" not in render(await report_of(world))


async def test_a_limit_between_the_standard_bounds_takes_the_place_of_the_next(world: World) -> None:
    await world.ingest([answers(900, 100)])
    report = await report_of(world, objectives={"slow": {"shop": {"limit_ms": 300}}})
    assert latency_figures(report) == {("shop", "canary"): (1000, 100, "breach")}
    assert report.latency[0].limit_ms == 300


async def report_of_services(world: World, **options: Audience) -> Report:
    """Both services have a check, and only the shop has a latency objective."""
    shop = {"url": "http://shop.example/health", "slow": {"limit": "500 ms", "objective": "99 %"}}
    config = parse(json.dumps({"services": {"shop": shop, "blog": "http://blog.example/"}}), "test.yaml")
    return await compute_report(config.cfa, WEEK, world.reader, (), WEEK.end + 1000.0, **options)


async def test_the_table_of_services_has_the_latency_of_the_account(world: World, tmp_path: Path) -> None:
    """Real requests count in place of the fast probes, by the worse of servers and clients."""
    await world.ingest(
        [
            answers(500, 0),
            answers(900, 100, source=Source.SERVER, check=None),
            answers(610, 390, source=Source.CUSTOMER, check=None),
            answers(0, 500, resource="blog", check="blog"),
        ]
    )
    report = await report_of_services(world)
    assert latency_figures(report) == {("shop", "customer"): (1000, 390, "breach")}
    text, html = render_mail_body(report, "")
    assert re.search(r"Service +Uptime +Down +Allowed +Latency\nshop .* 61.00 % ", text)
    for shown in (text, html, render(report)):
        assert "missed its latency objective of 99 % within 500 ms" in shown
    write_report(report, ("csv",), tmp_path)
    with (tmp_path / "fivenines-2025-W48-uptime.csv").open(encoding="utf-8-sig") as file:
        rows = {row["service"]: (row["latency_attainment"], row["latency_verdict"]) for row in csv.DictReader(file)}
    assert rows == {"shop": ("0.61", "breach"), "blog": ("", "")}


async def test_time_without_durations_gives_no_verdict_on_latency(world: World) -> None:
    """The only durations are those of five minutes of the week."""
    await world.ingest([answers(500, 0)])
    report = await report_of_services(world)
    assert latency_figures(report) == {("shop", "canary"): (500, 0, "not_enough_evidence")}
    assert "no verdict on its latency objective" in render(report)


async def test_a_public_report_has_no_latency(world: World) -> None:
    await world.ingest([answers(900, 100)])
    report = await report_of_services(world, audience=Audience(services=("shop",), public=True))
    assert report.uptime[0].latency_verdict is None
    assert "latency" not in json.dumps(to_document(report))
