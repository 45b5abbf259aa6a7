"""True states, downtime and certificates, from the real evaluator to the console's pages."""

from dataclasses import replace

import pytest
from msgspec import structs

from cfa.config import CfaConfig, Objectives
from cfa.engine.evaluator import Evaluator
from cfa.services.board import ServiceBoard, build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.history import with_uptime
from fivenines_core.model.inventory import Inventory, MonitoredCheck, MonitoredService
from fivenines_core.wire.api_history import Graph
from fivenines_core.wire.attributes import CERTIFICATE_EXPIRES_AT
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.observation import Observation
from tests.cfa.detectors.checks.story import Story
from tests.cfa.detectors.jobs.story import NIGHTLY, JobStory
from tests.cfa.service_world import feed
from tests.cfa.world import START
from tests.dashboards.real_engine import readers_of


def watch(entries) -> Evaluator:
    check = MonitoredCheck(id="shop", interval_seconds=1.0, timeout_seconds=2.0, request="GET https://shop.example/<b>")
    shop = MonitoredService(name="shop", objective=0.999, checks={"shop": check}, page_after_seconds=3.0)
    evaluator = Evaluator(CfaConfig(objectives=Objectives(default=0.999), inventory=Inventory({"shop": shop})))
    for entry in entries:
        evaluator.step(entry)
    return evaluator


def probes(seconds: int, down=()):
    return feed(seconds, lambda second, *_: second in down, {"shop": ("shop",)})


def board_of(evaluator: Evaluator, later: float = 0.0) -> ServiceBoard:
    return build_board(evaluator, ServiceCatalogue(["shop"]), evaluator.incidents(), evaluator.at + later)


def with_certificate(entry, expires_at, reason="ok"):
    reading = entry.readings[0]
    same = {name: getattr(reading.series, name) for name in ("check", "connection", "operation", "resource")}
    attributes = {CERTIFICATE_EXPIRES_AT: str(expires_at)}
    result = Observation(at=reading.at, outcome=Outcome.SUCCESS, reason=reason, attributes=attributes, **same)
    return structs.replace(entry, readings=(replace(reading, failures=(result,)),))


TWICE = {*range(3, 11), *range(30, 38)}


@pytest.mark.slow
def test_a_service_whose_incident_is_held_open_is_healthy_only_while_it_succeeds():
    evaluator = watch(probes(55, TWICE))
    board = board_of(evaluator)
    row = board.row(0)
    assert (row.state, len(row.incidents)) == ("ok", 1)
    assert row.since == row.recovered_at == pytest.approx(START + 38, abs=1)
    graph = with_uptime(Graph(), board.calculator.timeline("shop"), range(int(START) - 20, int(START) + 60, 10))
    assert (graph.uptime[0], graph.uptime[-1]) == (None, 1.0)
    assert sum(filter(None, graph.downtime_seconds)) == row.downtime_seconds == pytest.approx(16, abs=2)
    silent, again = board_of(evaluator, 120).row(0), board_of(watch(probes(60, {*TWICE, *range(55, 60)}))).row(0)
    assert [(each.state, each.recovered_at) for each in (silent, again)] == [("unknown", None), ("failing", None)]


@pytest.mark.slow
async def test_every_page_says_that_it_has_recovered(tmp_path):
    evaluator = watch(probes(55, TWICE))
    async with readers_of(evaluator, tmp_path) as readers:
        for path in ("/", "/services/shop", "/incidents", f"/incidents/{evaluator.incidents()[0].id}"):
            page = await readers.page(path)
            assert "ago; watching" in page, path
            assert "symbol failing" not in page, path
            assert "43\xa0min\xa012\xa0s" in page or path == "/incidents"


@pytest.mark.slow
def test_one_location_that_cannot_reach_it_is_a_note():
    story = Story({"shop": {"every": "10s"}}, locations=("az1", "az2", "az3"))
    story.run(150, lambda probe: probe.location == "az1")
    row = board_of(story.evaluator).row(0)
    assert (row.state, row.downtime_seconds, [each.is_note for each in row.incidents]) == ("ok", 0, [True])


async def test_an_expiring_certificate_is_a_note_and_the_page_has_its_date(tmp_path):
    expires_at = int(START) + 5 * 86_400 + 100
    evaluator = watch(with_certificate(entry, expires_at, "certificate_expires_soon") for entry in probes(4))
    async with readers_of(evaluator, tmp_path) as readers:
        page = await readers.page("/services/shop")
    for text in ("Healthy · Note: ", ", in 5\xa0days", "GET https://shop.example/&lt;b&gt;"):
        assert text in page


@pytest.mark.parametrize(
    ("later", "shown"), [(2_000, 2_000), ("soon", 1_000), ("9" * 400, 1_000)], ids=["date", "text", "huge"]
)
def test_only_a_valid_date_replaces_that_of_the_old_certificate(later, shown):
    evaluator = watch(with_certificate(each, later if each.readings[0].at > START else 1_000) for each in probes(3))
    assert evaluator.rules.certificates.dates.expires_at("shop") == shown


def test_a_job_is_healthy_from_its_next_success_although_its_incident_is_held_open():
    story, seen = JobStory({"shop": {"heartbeat": NIGHTLY}}), []
    for kind, seconds in (("fail", 60), ("success", 240), ("fail", 420), ("success", 60), ("fail", 10)):
        story.ping(kind, "shop")
        story.wait(seconds)
        row = board_of(story.evaluator).row(0)
        seen.append((row.state, row.recovered_at, len(row.incidents)))
    assert seen[2:] == [("failing", None, 1), ("ok", START + 720, 1), ("failing", None, 1)]


@pytest.mark.slow
async def test_a_new_service_has_no_verdict_yet_and_no_warning(tmp_path):
    async with readers_of(watch(probes(20)), tmp_path) as readers:
        page = await readers.page("/services/shop")
        status = await readers.status("shop")
    for shown in (page, status):
        assert "verdict yet, because it was not monitored before" in shown
    assert 'id="unknown"' not in page
    assert "vouch" not in status
