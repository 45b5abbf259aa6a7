"""The Silence button mutes what its incident is about, and says so."""

import pytest

from cfa.incidents.silence import Mute
from dashboards.console.incident_buttons import silence_scope, silence_severity, silence_text
from dashboards.console.mute_form import MuteForm, to_request_body
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.incident import AffectedService
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.traffic.story import TrafficStory
from tests.cfa.world import START, ZONES


def press_silence(story):
    """Silence the latest incident as the button does, and return the dialog's text."""
    incident = read(story.evaluator.incidents()[0].to_json(), Incident)
    form = MuteForm(by="ada", scope=silence_scope(incident), duration="1h", severity=silence_severity(incident))
    body, times = to_request_body(form), {"starts_at": START, "ends_at": START + 3600}
    mute = Mute(id="s-1", kind="silence", scope=body["scope"], severity=body["severity"], author="ada", **times)
    story.act("mute", mute.id, mute)
    return silence_text(incident)


@pytest.mark.slow
def test_it_mutes_the_services_that_still_fail_and_no_other():
    story = Story({"api": {}, "blog": {}, "shop": {}, "wiki": {}})
    story.run(10, down("api", "blog", "shop"))
    story.run(20, down("blog", "shop"))
    assert press_silence(story) == "Nobody is notified about blog and shop."
    story.run(20, down("blog", "shop"))
    assert story.evaluator.incidents()[0].muted_by == ("s-1",)
    story.run(20)
    story.run(10, down("blog", "wiki"))
    assert (story.sent[-1].notify, story.sent[-1].incident.services) == ("trigger", ("wiki",))


@pytest.mark.slow
def test_on_a_locations_ticket_it_mutes_no_page():
    story = Story({"blog": {}, "shop": {}}, locations=ZONES)
    story.run(40, lambda probe: probe.location == "az1")
    assert press_silence(story) == "No tickets are sent about location az1. Pages still are."
    story.run(10, lambda probe: probe.location == "az1" or probe.service == "shop")
    assert story.kinds() == ["ticket", "trigger"]
    assert [incident.muted_by for incident in story.evaluator.incidents()] == [(), ("s-1",)]


@pytest.mark.slow
def test_it_mutes_the_failing_tenants_and_a_further_one_pages():
    story = TrafficStory()
    story.per_second = {"acme": 5, "birch": 5, "cedar": 5, "elm": 100}
    story.play(20)
    story.play(50, lambda stream: stream.part in ("acme", "birch"))
    assert press_silence(story) == "Nobody is notified about api/acme and api/birch."
    story.play(20, lambda stream: stream.part in ("acme", "birch"))
    assert story.evaluator.incidents()[0].muted_by == ("s-1",)
    story.play(130, lambda stream: stream.part != "elm")
    assert len(story.pages()) == 2


ONE_CHECK = AffectedService(service="shop", state="failing", scope={}, checks=("map",), healthy_checks=("home",))


@pytest.mark.parametrize(
    ("fields", "scope", "text"),
    [
        (
            {"scope": {"zone": "az1"}, "affected": [AffectedService(service="shop", state="failing", scope={})]},
            {"service": "shop"},
            "about shop.",
        ),
        ({"affected": [AffectedService(service="a,b", state="failing", scope={})]}, {"service": "a[,]b"}, "about a,b."),
        ({"affected": [ONE_CHECK]}, {"service": "shop", "endpoint": "map"}, "about the check map of shop."),
        ({"scope": {"service": "backup"}}, {"service": "backup"}, "about service backup."),
        ({"scope": {"region": "local"}}, {"region": "local"}, "Nobody is notified about any service."),
        ({"scope": {"region": "local"}, "severity": "ticket"}, {"region": "local"}, "Pages still are."),
        ({"scope": {"region": "local", "tables": "many"}}, {"region": "local"}, "about any service."),
        ({"scope": {"trouble": "disk_full"}}, {}, ""),
    ],
)
def test_the_scope_and_the_text(fields, scope, text):
    incident = Incident(id="i", **{"severity": "page"} | fields)
    assert silence_scope(incident) == scope
    assert silence_text(incident).endswith(text)
