"""The report on users' services, from a real ledger."""

import csv
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from cfa.config import CfaConfig
from cfa.reports.generating.compute import compute_report
from cfa.reports.generating.files import write_report
from cfa.reports.model.audience import Audience
from cfa.reports.model.period import Period
from cfa.reports.rendering.layout import build_headlines, build_sections
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import Reading
from tests.cfa.reports.as_read import render
from tests.cfa.reports.picking import pick
from tests.cfa.reports.service_reports import WEEK, headline, report_of
from tests.cfa.reports.silent_week import words_of
from tests.collector.ledger.sealing_world import World
from tests.collector.samples import make_series

DAY = 86400
UP, DOWN = {Outcome.SUCCESS: 30}, {Outcome.UNREACHABLE: 30}


@pytest.fixture
async def world(tmp_path: Path) -> AsyncIterator[World]:
    """A collector's ledger."""
    found = World(tmp_path / "collector")
    yield found
    await found.close()


def check(service: str, day: int, counts: dict[Outcome, int], intervals: int = 288) -> list[Reading]:
    """What a canary in az1 saw of a service's check on one day of the week."""
    series = make_series(operation=OperationClass.CHECK, resource=service, check=f"{service}-health", partition=None)
    first = WEEK.start + day * DAY
    return [Reading(series=series, at=first + 300 * number, counts=counts) for number in range(intervals)]


@pytest.mark.slow
async def test_a_day_of_refused_connections_is_0_percent_first_and_largest(world: World) -> None:
    """In the report of that day, on the page and in the first line of the CSV file."""
    await world.ingest(check("shop", 2, DOWN))
    report = await report_of(world, Period.parse("2025-11-26"))
    assert (headline(report).scope, headline(report).ratio, headline(report).verdict) == ("shop", 0.0, "breach")
    page = words_of(render(report))
    assert "What was missed shop: 0 % uptime" in page
    assert "Downtime: shop 24 h (8 s allowed)" in page
    assert "Downtime that is not exact: shop (estimated)" in page
    assert "SLA view" not in page
    assert "credit" not in page


@pytest.mark.slow
async def test_only_observed_time_is_assessed_and_the_page_says_how_much_it_was(world: World) -> None:
    """Five good hours of a week are no good week, and one bad day among five is a fifth."""
    await world.ingest([reading for day in range(5) for reading in check("shop", day, DOWN if day == 2 else UP)])
    report = await report_of(world)
    assert (headline(report).ratio, round(headline(report).coverage, 3)) == (0.8, 0.714)
    assert [day.ratio for day in report.days if day.scope == "shop"] == [1.0, 1.0, 0.0, 1.0, 1.0, None, None]
    page = words_of(render(report))
    assert "Downtime: shop 24 h (1 min allowed)" in page
    assert "2 d of shop is unknown, because it was not monitored" in page


@pytest.mark.slow
async def test_a_service_is_listed_by_name_against_its_own_objective(world: World) -> None:
    """Its parts' counts are its own, the worst service is first, and none of them is called a table."""
    counters = make_series(source=Source.SERVER, resource="shop/orders", check=None, partition=None)
    sold = Reading(series=counters, at=WEEK.start, counts={Outcome.SUCCESS: 90, Outcome.SERVER_FAULT: 10})
    await world.ingest([*check("mail", 0, UP), *check("shop", 0, UP, 200), *check("shop", 1, DOWN, 2), sold])
    report = await report_of(world, objectives={"tables": {"shop": 0.99}})
    assert [(one.service, one.objective) for one in report.uptime] == [("shop", 0.99), ("mail", 0.9999)]
    assert [one.ratio for one in pick(report, source="server", view="requests", scope_kind="service")] == [0.9]
    assert [one.title for one in build_sections(report)] == [
        "Checks",
        "Parts of services",
        "Locations",
        "Zones of the servers",
        "Reads and writes",
    ]


@pytest.mark.slow
async def test_the_sla_view_applies_to_the_store_and_not_to_a_service_beside_it(world: World) -> None:
    """The region has the SLA's view and credits, and the service shows what customers experienced."""
    store = Reading(series=make_series(), at=WEEK.start, counts={Outcome.SERVER_FAULT: 9})
    await world.ingest([*check("shop", 0, DOWN), store])
    page = words_of(render(await report_of(world, sla="dynamodb")))
    assert page.index("shop: 0 % uptime") < page.index("SLA view") < page.index("service credit")
    plain = await report_of(world)
    assert [(one.title, one.figure.n) for one in build_headlines(plain)] == [("DynamoDB store", 9)]
    assert {one.credit_percent for one in plain.figures} == {None}


@pytest.mark.slow
async def test_a_selection_gives_the_report_of_a_ledger_without_the_others(world: World) -> None:
    counters = make_series(source=Source.SERVER, resource="shop/orders", check=None, partition=None)
    await world.ingest([*check("shop", 0, DOWN, 3), Reading(series=counters, at=WEEK.start, counts=UP)])
    alone = await report_of(world)
    await world.ingest([*check("mail", 0, DOWN, 5), Reading(series=make_series(), at=WEEK.start, counts=DOWN)])
    audience = Audience(services=("shop",))
    selected = await compute_report(CfaConfig(), WEEK, world.reader, (), alone.computed_at, audience=audience)
    assert selected == replace(alone, services=("shop",))


@pytest.mark.slow
async def test_figures_keep_their_places_in_the_json(world: World, tmp_path: Path) -> None:
    """A check's counts also appear under a table and an endpoint, marked as a service's. The SLA's view comes last."""
    await world.ingest(check("shop", 0, DOWN))
    write_report(await report_of(world), ("csv",), tmp_path)
    with (tmp_path / "fivenines-2025-W48-figures.csv").open(encoding="utf-8-sig") as file:
        lines = list(csv.DictReader(file))
    assert (lines[0]["scope_kind"], lines[0]["scope"], lines[0]["view"], lines[0]["ratio"]) == (
        "service",
        "shop",
        "customer",
        "0.0",
    )
    table, endpoint = (
        [
            line["view"]
            for line in lines
            if (line["scope_kind"], line["scope"], line["of_service"]) == (kind, name, "True")
        ]
        for kind, name in (("table", "shop"), ("endpoint", "shop-health"))
    )
    assert table == endpoint == ["customer", "requests", "sla"]


@pytest.mark.slow
async def test_times_are_readable_beside_their_seconds(world: World, tmp_path: Path) -> None:
    """In ISO 8601 and UTC."""
    await world.ingest(check("shop", 0, UP, 1))
    write_report(await report_of(world), ("csv",), tmp_path)
    with (tmp_path / "fivenines-2025-W48-intervals.csv").open(encoding="utf-8-sig") as file:
        (line,) = csv.DictReader(file)
    assert (line["start"], line["start_utc"]) == (str(WEEK.start), "2025-11-24T00:00:00Z")


@pytest.mark.slow
async def test_reading_an_hour_at_a_time_gives_the_same_report(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    """With many checks and locations, a day does not fit in memory. The region's budget includes the day before."""
    await world.ingest(check("shop", 1, DOWN, 6) + check("shop", 2, UP) + check("mail", 2, DOWN, 30))
    day = Period.parse("2025-11-26")
    by_day = await report_of(world, day)
    monkeypatch.setattr("cfa.services.chunks.CHUNK_BYTES", -1)
    assert await report_of(world, day) == by_day
    region = next(summary for summary in by_day.summaries if summary.scope_kind == "region")
    assert region.weeks[WEEK.name] == 288 / (288 + 6 + 30)
