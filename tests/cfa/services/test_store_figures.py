"""The store's grid shows every failure, and the console and the report give it the same budget."""

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.reports.generating.build import ReportTerms
from cfa.reports.rendering.layout import build_headlines, one_line_summary, report_title
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from fivenines.config import parse
from fivenines_core.wire.api_services import ServiceDetail
from fivenines_core.wire.categories import Outcome, Phase
from tests.cfa.reports.from_rows import build_report
from tests.cfa.sample_report import WEEK, at, table_rows
from tests.cfa.world import ENDPOINTS, START, ZONES, Answer, World, dns_empty

UNRESOLVED = Answer(Outcome.UNREACHABLE, "dns_empty", Phase.DNS, router=False)
CONFIG = f"""
canary:
  operations: [write, strong_read, eventual_read]
  endpoints: {[{"name": name, "host": "store.example"} for name in ENDPOINTS]}
"""
"""What the canaries of a ``World`` do: 72 probes a second."""


def store_after(world: World, config: CfaConfig) -> ServiceDetail:
    evaluator = Evaluator(config)
    for entry in world.run(10):
        if entry.received_at < START + 12:
            evaluator.step(entry)
    catalogue = ServiceCatalogue(config.inventory.services)
    board = build_board(evaluator, catalogue, evaluator.incidents(), evaluator.at)
    return service_detail(evaluator, catalogue, board, catalogue.number(None))


def dns_outage() -> World:
    world = World(scraping=False)
    dns_empty(world, 4, 6, "standard")
    return world


@pytest.mark.slow
def test_failures_that_reach_no_server_are_in_the_row_of_their_canary() -> None:
    store = store_after(dns_outage(), CfaConfig())
    failing = {(cell.zone, cell.check): (cell.bad, cell.verdict) for cell in store.zones if cell.bad}
    assert failing == {(zone, "standard"): (store.bad / 3, "breach") for zone in ZONES}
    assert len(store.zones) == 12


@pytest.mark.slow
def test_an_endpoint_that_no_probe_has_ever_reached_is_in_the_grid() -> None:
    world = World(scraping=False)
    world.during(0, 10, lambda _, attempt: UNRESOLVED if attempt.endpoint == "fips" else None)
    cells = [cell for cell in store_after(world, CfaConfig()).zones if cell.check == "fips"]
    assert [(cell.good, cell.bad) for cell in cells] == [(0, 60)] * 3


@pytest.mark.slow
def test_failures_of_an_untrusted_canary_are_not_in_the_grid() -> None:
    world = World(scraping=False, recusals=[(5, 99, "az1-canary-1")])
    world.during(4, 6, lambda _, attempt: UNRESOLVED if attempt.host == "az1-canary-1" else None)
    assert {cell.bad for cell in store_after(world, CfaConfig()).zones} == {0}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "budget"), [(CONFIG, 72 * 30 * 86_400 / 10_000), ("{}", None)], ids=["planned", "not"]
)
def test_console_and_report_give_the_same_budget_whatever_fails_beside_the_store(
    text: str, budget: float | None
) -> None:
    config = parse(text, "fivenines.yaml").cfa
    store = store_after(dns_outage(), config)
    assert store.budget_failures == pytest.approx(budget)

    of_shop = structs.replace(next(iter(table_rows("shop"))), start=WEEK.start, counts={Outcome.SERVER_FAULT: 999})
    counts = {Outcome.SUCCESS: store.good, Outcome.UNREACHABLE: store.bad}
    of_store = structs.replace(of_shop, series=structs.replace(of_shop.series, resource="canary"), counts=counts)
    report = build_report(ReportTerms.of(config), WEEK, [of_shop, of_store], now=at(7, 8))
    page = build_headlines(report)[-1]
    assert page.summary
    assert page.summary.shown_budget_left == pytest.approx(store.budget_left)
    assert (page.title, page.figure.bad) == ("DynamoDB store", store.bad)
    assert report_title(report) == "Availability of the DynamoDB store and shop"
    assert "DynamoDB store" in one_line_summary(report)
