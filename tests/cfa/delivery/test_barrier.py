"""An exception about one service, anywhere between its alert and its message, costs only the message's detail."""

import json
import pkgutil

import pytest

from cfa.incidents.silence import Mute
from tests.cfa.delivery.site import Site, text_of
from tests.cfa.world import START

pytestmark = pytest.mark.slow

DESTINATIONS = {"hook": {}, "chat": {"kind": "slack"}, "pager": {"kind": "pagerduty"}}
UNRELATED = Mute(
    id="s-1", kind="silence", scope={"service": "wiki"}, starts_at=START, ends_at=START + 999, author="ada"
)
DESTINATION = "cfa.delivery.destinations"
PLACES = {
    "assigning": (["cfa.alerts.grouping.assigning.Assigner.assign"], lambda _, alert, *__: alert.service),
    "relating": (["cfa.alerts.grouping.assigning.CommonCause"], lambda alerts, *_: alerts[0].service),
    "describing": (
        ["cfa.alerts.grouping.describe.IncidentWriter.details"],
        lambda _, alerts, ended=(): [*alerts, *ended][0].service,
    ),
    "wording": (
        [f"cfa.messages.{module}.describe" for module in ("titles", "compose", "view")],
        lambda situation: situation.incident.services,
    ),
    "wording an end": (
        [f"cfa.messages.{module}.describe_ending" for module in ("compose", "view")],
        lambda situation, _: situation.incident.services,
    ),
    "composing": (
        ["cfa.messages.compose._open_message", "cfa.messages.compose._closing_message"],
        lambda situation, *_: situation.incident.services,
    ),
    "mute matching": (["cfa.incidents.silence.Mute.covers"], lambda _, scope: scope.get("service", "")),
    "routing": (["cfa.delivery.planning.routes._scopes"], lambda incident, _: incident.services),
    "escalating": (["cfa.delivery.planning.planner.current_routings"], lambda tracked, *_: tracked.incident.services),
    "comparing": (["cfa.delivery.planning.planner.compare"], lambda facts, _: facts.alert.service),
    "narrowing": (["cfa.delivery.planning.shown_incident.narrowed"], lambda incident, *_: incident.services),
}
"""The functions that raise, and how to find the services in their arguments."""


def break_for_blog(monkeypatch, place):
    """Make a place raise for the service blog. Return a list that grows with each exception."""
    (targets, services_in), raised = PLACES[place], []

    def broken(original):
        def call(*arguments):
            if "blog" in services_in(*arguments):
                raised.append(place)
                raise ZeroDivisionError(place)
            return original(*arguments)

        return call

    for target in targets:
        monkeypatch.setattr(target, broken(pkgutil.resolve_name(target)))
    return raised


async def outages(folder, *, blog_leads):
    """Run an outage of blog and a later one of shop, or both from the same moment."""
    site = Site(folder)
    async with site.stack:
        await site.start({"blog": {}, "shop": {}, "wiki": {}}, DESTINATIONS, routes=[{"to": list(DESTINATIONS)}])
        await site.act("mute", UNRELATED.id, mute=UNRELATED)
        await site.run(blog_leads, "blog")
        await site.run(10, "blog", "shop")
        await site.run(15)
    return site


def about(site, service):
    """Return each destination's messages that name a service, with their times."""
    return {
        name: [
            (at, body) for at, body in zip(site.times[name], site.got[name], strict=True) if service in json.dumps(body)
        ]
        for name in DESTINATIONS
    }


def logged(site, service):
    lines = (site.folder / "pages.log").read_text().splitlines()
    return [line.split()[0] for line in lines if " · " in line and service in line]


@pytest.mark.parametrize("place", PLACES)
async def test_the_service_gets_a_plain_page_and_its_end_and_another_is_untouched(tmp_path, monkeypatch, place):
    monkeypatch.setattr("cfa.state.database.EngineDatabase.signing_key", lambda _: "the same for both sites")
    baseline = await outages(tmp_path / "undisturbed", blog_leads=15)
    raised = break_for_blog(monkeypatch, place)
    site = await outages(tmp_path / "broken", blog_leads=15)
    assert raised
    blog = about(site, "blog")
    assert [body["notify"] for _, body in blog["hook"]] == ["trigger", "resolve"]
    assert [text_of(body).split()[0] for _, body in blog["hook"]] == logged(site, "blog") == ["PAGE", "RESOLVED"]
    assert [body["event_action"] for _, body in blog["pager"]] == ["trigger", "resolve"]
    for name, messages in about(baseline, "blog").items():
        assert [at for at, _ in blog[name]] == [at for at, _ in messages]
    assert about(site, "shop") == about(baseline, "shop")
    assert logged(site, "shop") == ["PAGE", "RESOLVED"]


@pytest.mark.parametrize("place", PLACES)
async def test_services_that_fail_together_are_both_paged_and_resolved(tmp_path, monkeypatch, place):
    raised = break_for_blog(monkeypatch, place)
    site = await outages(tmp_path, blog_leads=0)
    assert raised
    for service in ("blog", "shop"):
        assert [each.split()[0] for each in site.received("hook") if service in each] == ["trigger", "resolve"]
    last_actions = {key: action for action, key in site.events("pager")}
    assert set(last_actions.values()) == {"resolve"}
