"""Routing notifications to teams: recipients, timing and names."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from cfa.config.hours import is_within
from cfa.delivery.planning.planner import Planner
from cfa.delivery.planning.routes import Routes
from cfa.incidents.lifecycle import AlarmSignal, Detection, close_incident, internal_problem_details, open_incident
from cfa.messages.titles import title_of
from fivenines.config import ConfigError, parse
from fivenines.embedded.resolved import SHORTHAND_SECTIONS
from tests.cfa.detectors.checks.story import Story, down, team

OPS, WEB, BOSS, IDLE = (f"team-{name}-webhook" for name in ("ops", "web", "boss", "idle"))
TEAMS = {
    "ops": team("ops") | {"title": "Ops team", "tickets": "mon-fri 9-18", "escalate": {"after": "1m", "to": "boss"}},
    "web": team("web") | {"escalate": [{"after": "1m", "to": ["idle"]}]},
    "boss": team("boss"),
    "idle": team("idle"),
}
SERVICES = {"db": {"team": "ops"}, "blog": {"team": "web"}, "stray": {}}
MONDAY, HOUR = datetime(2026, 3, 30, tzinfo=UTC).timestamp(), 3600


def configured(**sections):
    services = {name: {"url": f"http://{name}.test/"} | own for name, own in SERVICES.items()}
    return parse(json.dumps({"teams": TEAMS, "services": services} | sections), "f.yaml")


def planner():
    cfa = configured(time_zone="Europe/Berlin").cfa
    return Planner(Routes.from_config(cfa.destinations, cfa.routes, cfa.escalations), "local", cfa.inventory)


def opened(scope, signal=AlarmSignal.TICKET, **details):
    return open_incident(Detection(signal, "reason", MONDAY, internal_problem_details(scope, MONDAY, "") | details))[-1]


def recipients(messages):
    return {each.destination for each in messages} - {"log"}


@pytest.mark.slow
def test_an_acknowledgement_stops_only_the_escalation_of_its_team():
    story = Story(SERVICES, teams=TEAMS)
    story.run(30, down("db", "blog"))
    page = story.to(WEB)[0]
    story.act("acknowledge", page.incident.id, services=page.services)
    story.run(70, down("db", "blog"))
    assert recipients(story.sent) == {OPS, WEB, BOSS}


@pytest.mark.parametrize("scope", [{"service": "db"}, {"table": "db/canary"}])
def test_a_page_without_checks_escalates_by_its_service_at_night(scope):
    plans = planner()
    assert recipients(plans.plan(opened(scope, AlarmSignal.PAGE, category="availability"))) == {OPS}
    assert recipients(plans.plan_due(MONDAY + 60, MONDAY + 60)) == {BOSS}


@pytest.mark.slow
def test_a_service_without_a_destination_warns_and_pages_the_owning_teams():
    story = Story(SERVICES, teams=TEAMS | {"spare": team("spare")}, notify={"log": "/pages.log"})
    story.run(100, down("stray"))
    assert recipients(story.sent) == {OPS, WEB}
    (warning,) = story.config.origin.warnings
    assert "stray has no destination" in warning


def test_a_ticket_waits_for_the_hours_and_its_end_does_not():
    plans, event, nine = planner(), opened({"trouble": "backup_failed"}), MONDAY + 7 * HOUR
    assert recipients(plans.plan(event)) == {WEB}
    assert not plans.plan_due(nine - 1, nine - 1)
    assert recipients(plans.plan_due(nine, nine)) == {OPS}
    assert recipients(plans.plan(close_incident(event.incident, nine + 12 * HOUR, "trouble_over"))) == {OPS, WEB}


def test_a_loss_of_monitoring_and_finished_outages_do_not_wait_for_the_hours():
    for event in (opened({"region": "local"}, finding="monitoring_blind"), opened({"trouble": "state_lost"})):
        assert recipients(planner().plan(event)) == {OPS, WEB}
    late = replace(opened({"service": "db"}, category="availability").incident, reason="learned_late")
    assert recipients(planner().plan(close_incident(late, MONDAY, "learned_late"))) == {OPS}


@pytest.mark.parametrize(
    ("hours", "on_monday"),
    [
        ("Mon-Fri 9:00\u201311:00", [9, 10]),
        ("Monday to Friday, 11 am - 1 pm", [11, 12]),
        ("mon, wed 9-10 and 14-15; tue 0-24", [9, 14]),
        ("fri-sun 22:00-02:00", [0, 1]),
        ("23:00-24:00", [23]),
    ],
)
def test_hours_are_parsed_as_people_type_them(hours, on_monday):
    assert [hour for hour in range(24) if is_within(hours, MONDAY + hour * HOUR, "UTC")] == on_monday


@pytest.mark.parametrize(
    ("sections", "message"),
    [
        ({"defaults": {"team": "opps"}}, "f.yaml:1: defaults.team: .*did you mean 'ops'"),
        ({"report": {"team": "boss"}}, "report.team: .*owns no service"),
        ({"teams": TEAMS | {"boss": {}}}, "ops.escalate.to: .*no destination for pages"),
        ({"teams": TEAMS | {"boss": {"notify": {"slack": "https://slack.test/x"}}}}, "is a secret"),
        *(
            ({"teams": {"ops": {"tickets": hours}}}, "write hours such as")
            for hours in ("9-5", "mon-fry 9-18", "9-25", "9", [])
        ),
    ],
)
def test_mistakes_are_refused_with_a_remedy(sections, message):
    with pytest.raises(ConfigError, match=message):
        configured(**sections)


def test_teams_and_titles_survive_saving():
    services = {"db": {"url": "http://db.test/", "title": "Database", "notify": {"slack": "hook"}}}
    config = configured(services=services, defaults={"team": "ops"}, report={"team": "ops"})
    cfa = parse(config.model_dump_json(exclude=SHORTHAND_SECTIONS), "resolved.json").cfa
    assert (cfa.routes, cfa.escalations, cfa.report.only) == (config.cfa.routes, config.cfa.escalations, ("db",))
    assert (cfa.inventory.services_of("ops"), cfa.inventory.services["db"].owner) == (["db"], "Ops team")
    assert cfa.inventory.destination_title("db-slack") == "Database (Slack)"
    assert title_of(opened({"destination": OPS}).incident, cfa.inventory).startswith("Ops team (webhook) does not")
