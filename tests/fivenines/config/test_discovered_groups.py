"""A file whose services and groups will be discovered."""

import json

import pytest

from cfa.reports.generating.readers import audience_of
from cfa.reports.model.period import Period
from fivenines.config import ConfigError, parse
from fivenines.config.reach import unreachable_destinations
from fivenines.embedded.resolved import SHORTHAND_SECTIONS
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START
from tests.discovered import DISCOVER, discovered, ingress

DESTINATIONS = [{"kind": "webhook", "name": name, "url": f"http://{name}.test/"} for name in ("front", "back", "boss")]
BY_GROUP = {
    "destinations": DESTINATIONS,
    "routes": [{"groups": ["shop"], "to": ["front"]}, {"tables": ["db"], "to": ["back"]}],
    "escalations": [{"groups": ["shop"], "after_seconds": 60, "to": ["boss"]}],
}
DB = {"db": "http://db.test/"}


def configured(**sections):
    return parse(json.dumps({"discover": DISCOVER} | sections), "f.yaml")


def unreachable(config):
    return list(unreachable_destinations(config.origin.tree, config.cfa))


def audience(story):
    (report,) = story.config.cfa.all_reports
    record = story.evaluator.uptime_record(0.0, [])
    return audience_of(report, Period.week_of(START, "UTC"), story.config.cfa, record)


def test_an_unknown_group_is_only_a_warning_wherever_it_is_named():
    console = {"public_services": [{"group": "shop"}]}
    config = configured(services=DB, cfa=BY_GROUP, console=console, report={"group": "shop"})
    assert [warning.split(": ", 1)[1] for warning in config.origin.warnings] == [
        f"{place}: the group 'shop' is empty until a service is discovered in it"
        for place in (
            "console.public_services.0.group",
            "report.group",
            "cfa.routes.0.groups.0",
            "cfa.escalations.0.groups.0",
        )
    ]
    assert unreachable(config) == []
    saved = parse(config.model_dump_json(exclude=SHORTHAND_SECTIONS), "resolved.json")
    assert saved.cfa.routes == config.cfa.routes


@pytest.mark.slow
def test_a_route_and_an_escalation_for_an_empty_group_match_nothing():
    story = Story({"db": {}}, discover=DISCOVER, cfa=BY_GROUP)
    story.run(120, down("db"))
    assert {sent.destination for sent in story.sent} == {"log", "back"}


def test_a_route_for_an_empty_group_does_not_hide_that_a_service_has_none():
    config = configured(services=DB, cfa=BY_GROUP | {"routes": BY_GROUP["routes"][:1]})
    assert any("db has no destination" in warning for warning in config.origin.warnings)


def test_only_a_team_that_no_discovered_service_can_page_gets_a_warning():
    teams = {name: team(name) for name in ("owner", "chosen", "boss", "idle", "data")}
    teams["owner"]["escalate"] = {"after": "10m", "to": "boss"}
    entry = DISCOVER["kubernetes"] | {"teams": ["chosen"]}
    config = configured(
        discover={"kubernetes": entry},
        # Without any service, every team would be paged for faults of the monitoring.
        services={"db": {"url": DB["db"], "team": "data"}},
        teams=teams,
        defaults={"team": "owner"},
        notify={"webhook": "http://all.test/"},
    )
    (warning,) = unreachable(config)
    assert "teams.idle: no outage can page this team" in warning
    assert not config.origin.warnings


@pytest.mark.parametrize("services", [{}, DB])
def test_a_discovered_service_cannot_be_published_by_its_name(services):
    with pytest.raises(ConfigError, match=r"public_services.0: the file has no service 'a.example.org'.*its group"):
        configured(services=services, console={"public_services": ["a.example.org"]})


def test_a_report_for_an_empty_group_is_not_one_of_all_services():
    story = StatusStory({"db": {}}, discover=DISCOVER, report={"group": "shop"})
    with pytest.raises(ValueError, match="there is no group 'shop'"):
        audience(story)


def test_the_public_report_of_a_team_leaves_out_its_discovered_services():
    sections = {"teams": {"web": team("web")}, "report": {"team": "web", "public": True}}
    sections |= discovered({"a": [ingress("web")]})
    story = StatusStory({"db": {"team": "web"}, "a": {"team": "web"}}, **sections)
    assert audience(story).services == ("db",)
    with pytest.raises(ValueError, match="a public report shows no discovered service"):
        audience(StatusStory({"db": {}, "a": {"team": "web"}}, **sections))
