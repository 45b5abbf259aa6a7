"""A file whose services and groups will be discovered."""

import json

import pytest

from cfa.engine.evaluator import Evaluator
from cfa.reports.generating.readers import audience_of
from cfa.reports.model.period import Period
from fivenines.config import ConfigError, parse
from fivenines.config.discover import DiscoveredService
from fivenines.config.reach import unreachable_destinations
from fivenines.embedded.resolved import SHORTHAND_SECTIONS, read_resolved, save
from fivenines_core.model.inventory import ClusterObject
from tests.cfa.detectors.checks.story import Story, down, team
from tests.cfa.status_story import StatusStory
from tests.cfa.world import START
from tests.discovered import DISCOVER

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
        f"{place}: the group 'shop' has no service in the file, only those that are discovered in it"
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


def report_of_web(hosts, written=None, **report):
    """Return the settings of the team's report while these hosts are discovered, and the services that it covers."""
    services = {name: {"url": f"http://{name}.test/", "team": "web"} for name in written or ()}
    entry = DISCOVER["kubernetes"] | {"team": "web"}
    config = configured(
        discover={"kubernetes": entry}, services=services, teams={"web": team("web")}, report={"team": "web"} | report
    )
    origins = (ClusterObject("Ingress", "shop", "web"),)
    found = {host: DiscoveredService({"url": f"http://{host}/", "team": "web"}, origins) for host in hosts}
    cfa = config.with_discovered(found).cfa
    record = Evaluator(cfa).uptime_record(0.0, [])
    return cfa.report, audience_of(cfa.report, Period.week_of(START, "UTC"), cfa, record).services


@pytest.mark.parametrize("written", [(), ("db",)])
def test_the_report_of_a_team_stays_the_same_one_while_its_discovered_services_change(written):
    before, covered_before = report_of_web(["a"], written)
    after, covered_after = report_of_web(["a", "b"], written)
    assert (covered_before, covered_after) == ((*written, "a"), (*written, "a", "b"))
    assert before.id == after.id
    assert not after.shows_everything


def test_the_report_of_a_team_without_any_service_yet_is_not_one_of_all_services():
    with pytest.raises(ValueError, match="no service of the team 'web' has been discovered"):
        report_of_web([])


def test_the_public_report_of_a_team_leaves_out_its_discovered_services():
    _, covered = report_of_web(["a"], ["db"], public=True)
    assert covered == ("db",)
    with pytest.raises(ConfigError, match="a public report must name what its readers may see"):
        report_of_web(["a"], public=True)


@pytest.mark.parametrize("hosts", [(), ("a",)])
@pytest.mark.parametrize("owner", [{"team": "web"}, {"teams": ["web"]}])
def test_commands_can_read_the_saved_settings_of_an_entry_with_teams(tmp_path, owner, hosts):
    entry = DISCOVER["kubernetes"] | owner
    written = configured(
        discover={"kubernetes": entry}, teams={"web": team("web")}, report={"team": "web"}, state_dir=str(tmp_path)
    )
    origins = (ClusterObject("Ingress", "shop", "web"),)
    found = {host: DiscoveredService({"url": f"http://{host}/", "team": "web"}, origins) for host in hosts}
    running = written.with_discovered(found)
    for given in (written, running):
        save(tmp_path, given, running)
        saved = read_resolved(given).cfa
        assert (saved.inventory.services_of("web"), saved.report.team) == (list(hosts), "web")
        assert saved.inventory.has_discovery
