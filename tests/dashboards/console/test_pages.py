"""What the console's pages say about the real evaluator's services and incidents."""

import re

import pytest
from msgspec import convert

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.messages.compose import compose
from cfa.messages.view import incident_view
from cfa.services.history import steps_between
from dashboards.console import incident, incident_page
from fivenines_core.model.formatting import budget_percent, duration, local_time
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.api_incidents import Incident
from tests.cfa import world
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.messages.scenarios import notifications
from tests.dashboards import samples
from tests.dashboards.console.page_support import missing, pages, text_of
from tests.dashboards.engine_answers import answers_of

HOSTILE = '<img src=x onerror="alert(1)"></pre>'
SHOP = {"title": "Webshop München", "owner": "Payments team", "runbook": "https://wiki.example/shop"}
PRIVATE_WORDS = re.compile(r"\b(well|hurt|told|witness\w*|nats|believed|seldom|asked|billion)\b", re.IGNORECASE)


@pytest.fixture(autouse=True)
def wait_for_graphs(monkeypatch):
    """On a busy machine, a page would be sent before its graphs have loaded."""
    monkeypatch.setattr("dashboards.console.histories.WAIT_SECONDS", 60.0)


@pytest.mark.slow
async def test_few_services_are_shown_in_detail_with_graphs_that_fit() -> None:
    story = Story({"shop": SHOP, "db": {}}, locations=("az1", "az2"), time_zone="Europe/Berlin")
    story.run(40)
    counts = [{"location": name, "check": "shop", "good": 40, "bad": 0} for name in story.locations]
    (home,) = await pages(answers_of(story.evaluator, counts), "/")
    assert not missing(home, "All healthy", "Webshop München", "Payments team", "from az2", "az2 100 % 0 of 40")
    assert local_time(world.START, "Europe/Berlin")[:8] in text_of(home), "the time axis begins with the first probe"
    assert [text for text in ("Loading", "band unknown", "drill") if text in home] == []
    assert 'href="https://wiki.example/shop"' in home


@pytest.mark.slow
async def test_the_bundled_store_shows_its_zones_tables_and_a_drill() -> None:
    evaluator = Evaluator(CfaConfig(inventory=Inventory(store_probes_per_second=72)))
    region = world.World()
    world.power_off(region, 32, 30, "az1")
    entries = list(region.run(42))
    for entry in (entry for entry in entries if entry.received_at < world.START + 30):
        evaluator.step(entry)
    (home,) = await pages(answers_of(evaluator), "/", show_drills=True)
    assert not missing(
        home, "Zone × endpoint", "dualstack", "Tables", "canary objective 99.99 % 100 %", "fivenines drill run"
    )
    assert (home.count('class="tile ok"'), "Loading" in home) == (12, False)

    for entry in (entry for entry in entries if entry.received_at >= world.START + 30):
        evaluator.step(entry)
    answers = answers_of(evaluator)
    (store,), (page,) = answers["services"], answers["open"]
    assert {cell["verdict"] for cell in store["zones"] if cell["zone"] == "az1"} == {"breach"}
    assert 1 - store["full_budget_remaining"] == pytest.approx(page["evidence"]["budget_burned"], rel=0.5)


@pytest.mark.slow
async def test_an_incident_has_its_response_graph_related_services_and_runbook() -> None:
    story = Story({"shop": SHOP | {"needs": ["db", "cache"], "page_after": "5s"}, "db": {}, "cache": {}, "mail": {}})
    story.failure_of = lambda _: {"attributes": {"body": HOSTILE, "header.server": "<b>nginx</b>"}}
    story.run(10)
    story.run(70, down("shop", "db"))
    story.run(10, down("shop", "db", "mail"))
    answers = answers_of(story.evaluator)
    (outage,) = [view for view in answers["open"] if "shop" in view["services"]]
    (other,) = [view for view in answers["open"] if view is not outage]
    (page,) = await pages(answers, f"/incidents/{outage['id']}")
    assert not missing(page, outage["title"], outage["next_steps"][0][1:], "HTTP 500", HOSTILE, "server: <b>nginx</b>")
    assert not missing(page, "cache needed by Webshop München · now healthy", f"{other['title']} at the same time")
    assert [markup for markup in ("<img src=x", "<b>nginx") if markup in page] == []
    assert 'href="https://wiki.example/shop"' in page


@pytest.mark.slow
async def test_an_outage_has_the_duration_and_cost_of_its_notification() -> None:
    story = Story({"shop": {"objective": "99.9 %", "page_after": "5s"}})
    story.run(10)
    story.run(73, down("shop"))
    story.run(20)
    answers, resolved = answers_of(story.evaluator), story.sent[-1].incident
    lasted, cost = duration(resolved.duration_seconds), budget_percent(resolved.evidence.budget_burned)
    page, listing, service = await pages(answers, f"/incidents/{resolved.id}", "/incidents", "/services/shop")
    assert not missing(page, f"Duration {lasted}", f"Error budget used {cost}", "Page, resolved")
    assert not missing(listing, f"resolved after {lasted}")
    assert not missing(
        service, f"resolved after {lasted}", "of downtime in the", "Healthy now, but below its objective"
    )


@pytest.mark.slow
async def test_failed_probes_of_one_location_are_no_downtime() -> None:
    story = Story({"cache": {}}, locations=world.ZONES)
    story.run(60, lambda probe: probe.location == "az1" and probe.second in (5, 25))
    counts = [{"location": name, "check": "cache", "good": 58, "bad": 2 * (name == "az1")} for name in world.ZONES]
    (page,) = await pages(answers_of(story.evaluator, counts), "/services/cache")
    assert not missing(page, "100 % uptime", "No downtime", "Probes that succeeded")
    assert "below its objective" not in page
    assert not missing(page, "az1 96.66 % 2 of 60", "Pages after", "Blips 0 in the 1 min measured")


async def test_a_check_shows_its_latest_result_from_each_location() -> None:
    story = Story({"shop": {"every": "5m"}}, locations=("az1", "az2"))
    story.run(100, lambda probe: probe.location == "az1")
    (check,) = answers_of(story.evaluator)["services"][0]["checks"]
    assert [(result["location"], result["state"]) for result in check["results"]] == [("az1", "failing"), ("az2", "ok")]


@pytest.mark.slow
async def test_every_kind_of_incident_has_a_page_in_standard_words() -> None:
    views = [
        incident_view(sent.incident, context.inventory) | {"id": f"i-{number}", "message": compose(sent, context).text}
        for number, (sent, context) in enumerate(notifications().values())
    ]
    paths = [f"/incidents/{view['id']}" for view in views]
    shown = await pages(samples.state("well") | {"closed": views}, *paths, "/", "/incidents", "/monitoring", "/scopes")
    assert [match[0] for page in shown for match in PRIVATE_WORDS.finditer(text_of(page))] == []
    assert [view["title"] for view, page in zip(views, shown, strict=False) if missing(page, view["title"])] == []


@pytest.mark.slow
@pytest.mark.parametrize(("kind", "mood"), [("resolved", "healthy"), ("closed by hand", "unknown")])
def test_only_a_confirmed_recovery_is_green(kind: str, mood: str) -> None:
    closed = convert(incident_view(notifications()[kind][0].incident), Incident)
    assert incident.card(closed, closed.closed_at, "UTC").mood == mood


@pytest.mark.parametrize(("age", "length"), [(30, None), (3_000, 60), (3_390, 60), (86_400, 5), (40_000, None)])
def test_an_incidents_graph_has_enough_steps_around_the_outage(age: int, length: int | None) -> None:
    began = samples.NOW - age
    outage = Incident(id="i", first_failure_at=began, ended_at=length and began + length)
    start, end = incident_page.graph_span(outage, samples.NOW)
    starts = steps_between(start, min(end or samples.NOW, samples.NOW), samples.NOW, is_probed=True)
    assert starts[1] < began < starts[-2]
    assert len(starts) >= 12
