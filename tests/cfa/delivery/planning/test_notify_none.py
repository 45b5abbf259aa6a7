"""A service with ``notify: none`` reaches no destination, and holds back no other service's page."""

import json

import msgspec
import pytest

from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.incidents.lifecycle import AlarmSignal, Detection, internal_problem_details, open_incident, warning_example
from cfa.messages.view import incident_view
from cfa.reports.model.incidents import ReportedIncident
from dashboards.console.incident import notification_summary
from fivenines.config import ConfigError, parse
from fivenines.embedded.resolved import SHORTHAND_SECTIONS
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.incident import BlastRadius
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.status_story import StatusStory
from tests.dashboards.console.page_support import missing
from tests.dashboards.real_engine import readers_of

HOOK = {"webhook": "http://hook.test/"}
NONE = {"notify": "none"}
TEAMS = {"ops": team("ops") | {"escalate": {"after": "1m", "to": "boss"}}, "boss": team("boss")}


def configured(**lab):
    services = {"lab": {"url": "http://lab.test/"} | NONE | lab, "shop": {"url": "http://shop.test/", "notify": HOOK}}
    return parse(json.dumps({"services": services}), "f.yaml")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("shop", "sections"),
    [({}, {"notify": HOOK}), ({"notify": HOOK}, {}), ({}, {"teams": TEAMS, "defaults": {"team": "ops"}})],
    ids=["top-level", "page without a route", "team and escalation"],
)
def test_its_outage_is_recorded_and_sent_nowhere(shop, sections):
    story = Story({"lab": NONE, "shop": shop}, **sections)
    story.run(100, down("lab"))
    assert [incident.services for incident in story.evaluator.incidents()] == [("lab",)]
    story.run(60)
    assert story.sent == []
    assert story.evaluator.recorder.outages
    assert not story.config.origin.warnings


@pytest.mark.slow
@pytest.mark.parametrize("needs", [{}, {"needs": "lab"}])
@pytest.mark.parametrize("head_start", [0, 5, 40])
def test_a_service_that_fails_with_it_still_pages(needs, head_start):
    story = Story({"lab": NONE | {"page_after": "0s"}, "shop": {"page_after": "10s"} | needs}, notify=HOOK)
    story.run(head_start, down("lab"))
    story.run(30, down("lab", "shop"))
    (page,) = story.to("webhook")
    assert (page.notify, page.announces) == ("trigger", ("shop",))
    assert page.incident.cause == ("lab" if needs else None)
    story.run(60, down("lab"))
    assert story.kinds("webhook") == ["trigger", "resolve"]


@pytest.mark.slow
def test_a_reload_in_an_outage_pages_when_it_is_removed_and_keeps_the_all_clear_when_it_is_added():
    story = Story({"lab": NONE}, notify=HOOK)
    story.run(20, down("lab"))
    story.restart({"lab": {}}, notify=HOOK)
    story.run(20, down("lab"))
    story.restart({"lab": NONE}, notify=HOOK)
    story.run(60)
    assert story.kinds("webhook") == ["trigger", "resolve"]


@pytest.mark.slow
async def test_no_view_says_that_it_pages_or_has_paged(tmp_path):
    story = StatusStory({"lab": NONE}, notify=HOOK)
    story.run(100, down("lab"))
    (incident,) = story.evaluator.incidents()
    reported = ReportedIncident.of(incident, story.config.cfa.inventory)
    assert [each.paged_at for each in (reported, *reported.outages)] == [None, None]
    async with readers_of(story.evaluator, tmp_path) as readers:
        assert "Notifies nobody, because it has notify: none." in await readers.page("/services/lab")
        assert "Notifies nobody" in await readers.status("lab")
        page = await readers.page(f"/incidents/{incident.id}")
    assert "paged after" not in page
    assert not missing(page, "Nobody it has notify: none")


def blind(*checks):
    return {"finding": "monitoring_blind", "examples": tuple(warning_example(0, "x", name, "") for name in checks)}


@pytest.mark.parametrize("signal", [AlarmSignal.PAGE, AlarmSignal.TICKET])
@pytest.mark.parametrize(
    ("scope", "details", "is_sent"),
    [
        ({"service": "lab"}, {"category": "availability"}, False),
        ({"table": "lab/acme"}, {"category": "latency"}, False),
        ({"service": "lab", "trouble": "counters_unreadable"}, blind("collector"), False),
        ({"endpoint": "lab"}, blind("lab"), False),
        ({"service": "lab"}, {"blast_radius": BlastRadius(resources=("lab", "shop"))}, True),
        ({"region": "local"}, blind("lab", "shop"), True),
        ({"region": "local"}, blind(), True),
        ({"trouble": "cannot_store"}, {"blast_radius": BlastRadius(resources=("lab",))}, True),
    ],
)
def test_other_incidents_are_sent_unless_they_are_only_about_it(signal, scope, details, is_sent):
    cfa = configured().cfa
    planner = Planner(Routes.from_config(cfa.destinations, cfa.routes), "local", cfa.inventory)
    event = open_incident(Detection(signal, "reason", 1.0, internal_problem_details(scope, 1.0, "") | details))[-1]
    assert bool(planner.plan(event)) == is_sent


def test_it_survives_saving():
    inventory = parse(configured().model_dump_json(exclude=SHORTHAND_SECTIONS), "resolved.json").cfa.inventory
    assert (inventory.notifies("lab"), inventory.notifies("shop")) == (False, True)


def test_it_is_refused_for_dynamodb():
    with pytest.raises(ConfigError, match="add a silence instead"):
        configured(dynamodb="http://db.test:8000")


@pytest.mark.parametrize(
    ("failing", "reason"), [(("lab",), "it has notify: none"), (("lab", "shop"), "no destination accepts pages")]
)
def test_the_command_says_why_nobody_was_notified(failing, reason):
    story = Story({"lab": NONE, "shop": {}})
    story.run(10)
    story.run(30, down(*failing))
    (incident,) = story.evaluator.incidents()
    view = msgspec.convert(incident_view(incident, story.config.cfa.inventory) | {"told": {}}, Incident)
    assert notification_summary(view) == f"nobody notified: {reason}"
