"""The service board's states, figures and order, from the real evaluator in virtual time."""

import msgspec
import pytest

from cfa.api.metrics import render_in_chunks
from cfa.config import CfaConfig, Objectives
from cfa.engine.evaluator import Evaluator
from cfa.incidents.silence import Mute, MuteKind
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from cfa.services.metrics import service_metrics
from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Source
from tests.cfa.service_world import feed
from tests.cfa.services.board_support import board_of, count, rows
from tests.cfa.world import START


@pytest.fixture
def shop_fails() -> Evaluator:
    evaluator = Evaluator(CfaConfig(services={"invoices": 2}))
    for entry in feed(20, lambda second, _, check, __: second >= 10 and check == "shop-orders"):
        evaluator.step(entry)
    return evaluator


@pytest.mark.slow
def test_the_failing_service_comes_first_and_one_without_results_is_unknown(shop_fails: Evaluator) -> None:
    found = rows(shop_fails)
    states = [(name, row["state"]) for name, row in found.items()]
    assert states == [("shop", "failing"), ("invoices", "unknown"), ("carts", "ok"), ("search", "ok")]
    assert [found["shop"][key] for key in ("good", "bad", "availability")] == [180, 60, found["shop"]["uptime"]]
    assert START + 10 <= found["shop"]["since"] == found["shop"]["incidents"][0]["first_failure_at"] < START + 11
    assert [found["invoices"][key] for key in ("since", "availability", "budget_remaining")] == [None] * 3
    assert rows(shop_fails, later=16)["carts"]["state"] == "unknown"


def test_numbers_in_names_sort_by_value() -> None:
    evaluator = Evaluator(CfaConfig(services=dict.fromkeys(("web-10", "web-2", "db", "web-1"), 2)))
    for name in evaluator.config.services:
        count(evaluator, 0, name, 1)
    assert list(rows(evaluator)) == ["db", "web-1", "web-2", "web-10"]


@pytest.mark.slow
def test_the_detail_has_only_the_services_own_cells_and_parts(shop_fails: Evaluator) -> None:
    catalogue = ServiceCatalogue(shop_fails.config.services)
    board = build_board(shop_fails, catalogue, [], shop_fails.at)
    found = msgspec.to_builtins(service_detail(shop_fails, catalogue, board, *board.find(" SHO ")))
    assert {cell["endpoint"] for cell in found["matrix"]} == {"shop-home", "shop-orders"}
    bad = {" ".join(part["scope"].values()): part["windows"]["5m"]["bad"] for part in found["parts"]}
    assert (bad["shop-home"], bad["shop-orders"], bad["az1"], len(bad)) == (0, 60, 20, 8)
    assert service_detail(shop_fails, catalogue, board, *board.find("invoices")).matrix == []


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "state"), [("maintenance", "maintenance"), ("silence", "failing")])
def test_maintenance_explains_a_failure_and_a_silence_does_not(
    shop_fails: Evaluator, kind: MuteKind, state: str
) -> None:
    mute = Mute(id="m", kind=kind, scope={"service": "sh*"}, starts_at=START, ends_at=START + 99, author="ann")
    shop_fails.triage.mutes["m"] = mute
    shop_fails.tick(shop_fails.at)
    assert [rows(shop_fails)[name]["state"] for name in ("shop", "search")] == [state, "ok"]


def test_a_service_is_unknown_when_its_own_probe_is_overdue() -> None:
    """One that is probed seldom is not; one that left the configuration is not listed."""
    text = """
canary: {cadence_seconds: 10 s}
cfa: {removed: {service=gone: 1}}
services: {often: "http://a.example", seldom: {checks: [{get: "http://b.example", every: 10 min}]}}
"""
    evaluator = Evaluator(parse(text, "file").cfa)
    assert evaluator.config.services == {"often": 10, "seldom": 600}
    for name in ("often", "seldom", "gone"):
        count(evaluator, 0, name, 1)
    count(evaluator, 499, "other", 0, 1)
    count(evaluator, 500, "other", 0, 1)
    found = {name: (row["state"], row["since"]) for name, row in rows(evaluator).items()}
    assert found == {"often": ("unknown", START), "seldom": ("ok", None), "other": ("degraded", START + 499)}


def test_counters_alone_make_a_row_and_the_tables_of_the_store_make_one() -> None:
    """Servers and customers count the same requests, which are not added up."""
    evaluator, read = Evaluator(CfaConfig(services={"store": 2})), OperationClass.STRONG_READ
    count(evaluator, 0, "store/a", 70, source=Source.SERVER)
    count(evaluator, 0, "store/b", 30, source=Source.SERVER)
    count(evaluator, 0, "store/a", 55, source=Source.CUSTOMER)
    count(evaluator, 11, "canary", 3, operation=read)
    count(evaluator, 11, "second", 4, operation=read)
    found = {name: (row["kind"], row["state"], row["source"], row["good"]) for name, row in rows(evaluator).items()}
    assert found == {"store": ("service", "ok", "counters", 100), "(store)": ("store", "ok", "canaries", 7)}
    assert rows(evaluator, later=400)["store"]["state"] == "unknown"


def test_the_budget_of_the_store_runs_out_when_the_row_predicted() -> None:
    evaluator, read = Evaluator(CfaConfig(objectives=Objectives(default=0.99))), OperationClass.STRONG_READ
    for hour in range(11):
        count(evaluator, hour * 3600, "orders", *((970, 30) if hour == 10 else (1000, 0)), operation=read)
    assert rows(evaluator)["store"]["budget_gone_at"] == pytest.approx(START + 14 * 3600, abs=1)
    for hour in range(11, 15):
        count(evaluator, hour * 3600, "orders", 970, 30, operation=read)
    store = rows(evaluator)["store"]
    assert store["budget_remaining"] == store["full_budget_remaining"] == 0


async def test_every_service_has_metrics_and_what_is_unknown_has_no_sample() -> None:
    evaluator = Evaluator(CfaConfig(services={f"s{n}": 2 for n in range(150)}))
    count(evaluator, 0, "s149", 3, 1)
    text = (await render_in_chunks(service_metrics(board_of(evaluator), {}))).decode()
    (states,) = [family for family in text.split("# HELP ") if family.startswith("cfa_service_state ")]
    assert (states.count("cfa_service_state{"), text.count("cfa_service_attempts_good_ratio{")) == (150, 4)
    assert 'cfa_service_attempts_good_ratio{service="s149",window="30d"} 0.75' in text
    assert 'cfa_services{state="unknown"} 149' in text


def test_a_limit_keeps_the_counted_parts_that_fail() -> None:
    evaluator = Evaluator(CfaConfig())
    for route, bad in (("a", 0), ("b", 9), ("c", 0), ("d", 1)):
        count(evaluator, 0, f"shop/{route}", 50, bad, source=Source.SERVER)
    count(evaluator, 11, "canary", 3, operation=OperationClass.STRONG_READ)
    catalogue = ServiceCatalogue(())
    board = build_board(evaluator, catalogue, [], evaluator.at)
    found = msgspec.to_builtins(service_detail(evaluator, catalogue, board, *board.find("shop"), limit=2))
    assert ([part["scope"]["table"] for part in found["parts"]], found["parts_omitted"]) == (["shop/b", "shop/d"], 2)
