"""One exception, at any stage from the detector to the outbox, loses no page and no all-clear of any service."""

import inspect
import pkgutil

import pytest

from cfa.engine.after_fault import REPEAT_SECONDS
from cfa.incidents.triaged import TriagedIncident
from tests.cfa.delivery.site import Site
from tests.cfa.detectors.checks.story import Story

STAGES = [
    "cfa.engine.evaluator.Evaluator._ingest",
    "cfa.alerts.per_service.monitor.ServiceMonitor.record_failure",
    "cfa.alerts.checks.outage.OutageRule._page",
    "cfa.alerts.service_alerts.ServiceAlerts.regroup",
    "cfa.alerts.grouping.groups.IncidentGroups.evaluate",
    "cfa.alerts.grouping.registry.GroupRegistry.open",
    "cfa.alerts.grouping.registry.GroupRegistry.close",
    "cfa.engine.evaluator.Evaluator._triage",
    "cfa.incidents.triage.Triage._process_event",
    "cfa.incidents.triaged.TriagedIncident.update",
    "cfa.incidents.triage.Triage._review",
    "cfa.incidents.review.Review._apply_paging_rules",
    "cfa.incidents.triaged.TriagedIncident.view",
    "cfa.delivery.committing.commit.Committer._recall",
    "cfa.delivery.planning.planner.Planner._track",
    "cfa.delivery.planning.planner.Planner._context",
    "cfa.delivery.planning.planner.Planner._steps",
    "cfa.delivery.planning.planner.pack",
    "cfa.delivery.planning.planner.Planner._is_worth_sending",
    "cfa.state.database.EngineDatabase._save_notification",
    "cfa.delivery.destinations.webhook.webhook_body",
]


class PlantedException:
    """Makes a function raise once: before or after its work, at its first call in or after a chosen second."""

    def __init__(self, monkeypatch, function, site, second, when):
        self.has_raised = False
        self._site, self._second, self._when = site, second, when
        original = pkgutil.resolve_name(function)

        def call(*arguments, **keywords):
            self._raise_once("before")
            result = original(*arguments, **keywords)
            self._raise_once("after")
            return result

        async def call_async(*arguments, **keywords):
            self._raise_once("before")
            result = await original(*arguments, **keywords)
            self._raise_once("after")
            return result

        monkeypatch.setattr(function, call_async if inspect.iscoroutinefunction(original) else call)

    def _raise_once(self, when):
        if when == self._when and not self.has_raised and self._site.elapsed >= self._second:
            self.has_raised = True
            raise ZeroDivisionError("planted")


FIRST_FAILURE, SHOP_PAGE, SHOP_RESOLVED = 6, 9, 39
"""The seconds of the story below."""
SECONDS_BY_STAGE = {
    "_page": [FIRST_FAILURE],
    "record_failure": [SHOP_PAGE],
    "open": [SHOP_PAGE],
    "close": [SHOP_PAGE],
}
"""A stage that is passed at both the page and the all-clear gets an exception at each, in separate runs."""
CASES = [
    pytest.param(stage, second, when, id=f"{stage.rpartition('.')[2]}-{when}-{second}")
    for stage in STAGES
    for second in SECONDS_BY_STAGE.get(stage.rpartition(".")[2], [SHOP_PAGE, SHOP_RESOLVED])
    for when in ("before", "after")
]


async def play_two_outages(site):
    async with site.stack:
        await site.start({"blog": {}, "shop": {}}, {"hook": {}, "pager": {"kind": "pagerduty"}})
        await site.run(14, "shop")
        await site.run(9, "shop", "blog")
        await site.run(5, "blog")
        await site.run(14)


@pytest.mark.slow
async def test_the_story_pages_and_resolves_in_the_seconds_that_get_the_exception(tmp_path):
    site = Site(tmp_path)
    await play_two_outages(site)
    times = dict(zip(site.received("hook"), site.times["hook"], strict=True))
    assert (times["trigger shop"], times["resolve shop"]) == (SHOP_PAGE, SHOP_RESOLVED)


@pytest.mark.slow
@pytest.mark.parametrize(("stage", "second", "when"), CASES)
async def test_both_services_are_paged_and_resolved_once(tmp_path, monkeypatch, stage, second, when):
    site = Site(tmp_path)
    planted = PlantedException(monkeypatch, stage, site, second, when)
    await play_two_outages(site)
    assert planted.has_raised
    messages = site.received("hook")
    assert messages == ["trigger shop", "trigger blog", "resolve shop", "resolve blog"]
    assert site.times["hook"][0] <= SHOP_PAGE + 1
    assert [action for action, _ in site.events("pager")] == ["trigger", "trigger", "resolve", "resolve"]


def story_with_barrier(services):
    story = Story(services)
    story.evaluator.faults.handler = lambda *_: None
    return story


def test_an_incident_that_triage_never_accepts_still_pages_and_so_does_another(monkeypatch):
    update = TriagedIncident.update

    def fail_for_shop(triaged, incident, at):
        if "shop" in incident.services:
            raise ZeroDivisionError("planted")
        update(triaged, incident, at)

    monkeypatch.setattr(TriagedIncident, "update", fail_for_shop)
    story = story_with_barrier({"blog": {}, "shop": {}})
    story.run(30, lambda probe: probe.service == "shop")
    story.run(30, lambda probe: True)
    story.run(30)
    sent = sorted((each.incident.services, each.notify) for each in story.to("log"))
    assert sent == [(("blog",), "resolve"), (("blog",), "trigger"), (("shop",), "resolve"), (("shop",), "trigger")]


def test_an_exception_in_every_step_reports_the_incidents_only_every_few_seconds(monkeypatch):
    story = story_with_barrier({"shop": {}})
    story.run(10, lambda probe: True)
    reports = []
    last_reported = story.evaluator.alerts.groups.last_reported
    monkeypatch.setattr(story.evaluator.alerts.groups, "last_reported", lambda: reports.append(1) or last_reported())
    monkeypatch.setattr(story.evaluator.versions, "ingest", lambda *_: 1 / 0)
    story.run(60, lambda probe: True)
    assert len(reports) == 60 / REPEAT_SECONDS
    assert story.kinds() == ["trigger"]
