"""The board's rows for services with checks, from the real evaluator in virtual time."""

import pytest

from cfa.api.metrics import render_in_chunks
from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.silence import Mute
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from cfa.services.history import incident_spans
from cfa.services.metrics import service_metrics
from fivenines_core.wire.categories import Level, Source
from tests.cfa.services.board_support import board_of, count, rows
from tests.cfa.services.check_runs import evaluator_of, run, service
from tests.cfa.world import START

HOUR = range(int(START), int(START) + 3600, 300)


async def test_a_pending_service_is_degraded_and_says_when_it_pages() -> None:
    evaluator = run(10, {"shop": range(5, 99)}, service("shop", 30.0))
    row = rows(evaluator)["shop"]
    assert (row["state"], row["incidents"]) == ("degraded", [])
    assert (row["page_after_seconds"], row["page_after_reason"]) == (30, "configured")
    assert row["pending_seconds"] == pytest.approx(4.5, abs=1.5)
    text = (await render_in_chunks(service_metrics(board_of(evaluator), {"shop": 2}))).decode()
    assert 'cfa_service_page_after_seconds{reason="configured",service="shop"} 30' in text
    assert 'cfa_service_pending_seconds{service="shop"}' in text
    assert 'cfa_service_blips{service="shop"} 2' in text


def test_after_a_blip_the_service_is_ok_and_the_blip_is_listed() -> None:
    evaluator = run(14, {"shop": range(4, 10)}, service("shop", 30.0))
    row = rows(evaluator)["shop"]
    assert (row["state"], row["pending_seconds"], row["incidents"]) == ("ok", None, [])
    catalogue, blips = ServiceCatalogue(evaluator.config.services), [i for i in evaluator.incidents() if i.is_blip]
    board = build_board(evaluator, catalogue, (), evaluator.at)
    (blip,) = service_detail(evaluator, catalogue, board, 0, blips=blips).blips
    assert blip.closed_at - blip.first_failure_at == pytest.approx(6, abs=1)
    assert [span.severity for span in incident_spans(evaluator.incidents(), "shop", HOUR)] == ["watch"]


def test_a_successful_retry_makes_a_rarely_probed_service_ok() -> None:
    evaluator = evaluator_of(service("shop", interval=600.0))
    count(evaluator, 0, "shop", 0, 1)
    count(evaluator, 1, "shop", 1, level=Level.CONFIRM)
    count(evaluator, 30, "other", 1)
    assert rows(evaluator)["shop"]["state"] == "ok"


@pytest.mark.slow
def test_a_service_that_recovered_inside_a_grouped_incident_is_not_failing() -> None:
    evaluator = run(28, {"db": range(3, 99), "shop": range(3, 12)}, service("db"), service("shop"))
    (incident,) = evaluator.incidents()
    assert (incident.state, set(incident.services)) == ("open", {"db", "shop"})
    assert [(name, row["state"]) for name, row in rows(evaluator).items()] == [("db", "failing"), ("shop", "ok")]
    assert [incident_spans([incident], name, HOUR)[0].end is None for name in ("db", "shop")] == [True, False]


@pytest.mark.slow
def test_a_service_that_never_was_due_has_no_disruption_in_a_grouped_incident() -> None:
    evaluator = run(20, {"db": range(3, 99), "shop": range(3, 12)}, service("db"), service("shop", 60.0))
    assert {span.severity for span in incident_spans(evaluator.incidents(), "shop", HOUR)} == {"watch"}


@pytest.mark.slow
def test_maintenance_of_one_service_in_a_group_leaves_the_other_failing() -> None:
    evaluator = run(12, {"db": range(3, 99), "shop": range(3, 99)}, service("db"), service("shop"))
    window = Mute(id="m", kind="maintenance", scope={"service": "db"}, starts_at=START, ends_at=START + 99, author="a")
    evaluator.triage.mutes["m"] = window
    evaluator.tick(evaluator.at)
    assert {name: row["state"] for name, row in rows(evaluator).items()} == {"db": "maintenance", "shop": "failing"}


def test_a_removed_service_is_gone_at_once() -> None:
    evaluator = Evaluator(CfaConfig(removed={"service=shop": START + 1}))
    count(evaluator, 0, "shop", 1)
    assert rows(evaluator) == {}


@pytest.mark.parametrize(
    ("probes", "good", "bad", "state"), [(1, 9, 1, "ok"), (1, 0, 2, "degraded"), (0, 9, 0, "unknown")]
)
def test_the_state_is_the_worse_of_checks_and_counters(probes: int, good: int, bad: int, state: str) -> None:
    evaluator = evaluator_of(service("shop", interval=60.0))
    count(evaluator, 0, "shop/orders", good, bad, source=Source.SERVER)
    count(evaluator, 11, "shop" if probes else "other", 1)
    row = rows(evaluator)["shop"]
    assert row["state"] == state
    assert row["traffic"] == {"servers": {"good": good, "bad": bad, "availability": good / (good + bad)}}


def test_the_general_names_have_the_values_of_the_account() -> None:
    evaluator = run(12, {"shop": range(2, 99)}, service("shop"), service("search"))
    row = rows(evaluator)["shop"]
    account = row["accounts"]["availability"]
    down, watched = row["downtime_seconds"], row["watched_seconds"]
    assert (account["allowed"], account["spent"]) == (259.2, down)
    assert row["availability"] == account["attainment"] == pytest.approx(1 - down / watched)
    assert row["budget_remaining"] == account["remaining"] == pytest.approx(1 - down / 259.2)
    assert row["burn_rate"] == account["burn_rates"]["1h"] == pytest.approx(down / watched / 0.0001)
    assert row["budget_gone_at"] - evaluator.at == pytest.approx((259.2 - down) * watched / down, abs=1)
    assert (row["budget_failures"], row["full_budget_remaining"], row["full_budget_gone_at"]) == (None, None, None)


def test_watched_since_is_set_until_30_days_have_passed() -> None:
    evaluator = evaluator_of(service("shop"))
    count(evaluator, 0, "shop", 1)
    count(evaluator, 7_200, "shop", 1)
    assert rows(evaluator)["shop"]["watched_since"] == START // 3600 * 3600
    assert rows(evaluator, later=30 * 86_400 - 10_800)["shop"]["watched_since"] is None
