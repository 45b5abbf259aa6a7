"""A backtest approves a policy only if each failure that paged still has a page of its own."""

from dataclasses import replace

import pytest

from cfa.backtest import Backtest, BacktestResult, LeftOut
from cfa.config import CfaConfig
from cfa.incidents.incident import Incident
from cfa.incidents.source import DetectorKind
from fivenines.commands.reporting.backtest_policy import apply_policy
from fivenines_core.wire.incident import IncidentEvidence, JobRuns
from tests.cfa.detectors.traffic.story import COUNTED, TrafficStory, failing
from tests.cfa.world import START

pytestmark = pytest.mark.slow

SHOP_AND_BLOG = {"shop": {}, "blog": {}}


class RecordedStory(TrafficStory):
    """A story that keeps its feed, and the latest version of each incident."""

    def __init__(self, services) -> None:
        super().__init__(services)
        self.feed = []
        self._stored = {}
        step = self.evaluator.step

        def step_and_record(entry):
            self.feed.append(entry)
            events = step(entry)
            self._stored |= {event.incident.id: event.incident for event in events}
            return events

        self.evaluator.step = step_and_record

    @property
    def recorded(self) -> list[Incident]:
        """The incidents as the API returns them, without their alerts and their source."""
        return [Incident.from_json(incident.to_json()) for incident in self._stored.values()]

    def backtest(self, page_after=None, *, recorded=None, since=0, until=10_000) -> BacktestResult:
        """Replay the feed, with another ``page_after`` for some services."""
        current = self.config.cfa
        services = {name: {"page_after_seconds": seconds} for name, seconds in (page_after or {}).items()}
        new = apply_policy(current, f"alerts: {{services: {services}}}")
        runs = [Backtest("policy", config, since=START + since, until=START + until) for config in (current, new)]
        for entry in self.feed:
            if entry.received_at < START + until:
                for run in runs:
                    run.ingest(entry)
        return runs[1].result(self.recorded if recorded is None else recorded, current=runs[0])


def story_of(services, seconds, **outages) -> RecordedStory:
    """Play a story in which each service's check fails in the given ranges of seconds."""
    story = RecordedStory(services)
    story.run(seconds, lambda probe: any(probe.second in each for each in outages.get(probe.service, ())))
    return story


def missed_services(result: BacktestResult) -> list[str]:
    return sorted(service for missed in result.missed for service in missed.missed_services)


def assert_is_approved(result: BacktestResult) -> None:
    assert result.missed == ()
    assert result.false_pages == ()


@pytest.mark.parametrize("lost", ["shop", "blog"])
@pytest.mark.parametrize(("blog_fails_at", "incidents"), [(20, 1), (60, 2)], ids=["together", "apart"])
def test_a_page_does_not_stand_for_another_service(blog_fails_at, incidents, lost):
    story = story_of(SHOP_AND_BLOG, 120, shop=[range(20, 90)], blog=[range(blog_fails_at, 90)])
    assert len(story.recorded) == incidents
    assert_is_approved(story.backtest())
    assert missed_services(story.backtest({lost: 3600})) == [lost]


@pytest.mark.parametrize("lost", ["shop", "database"])
@pytest.mark.parametrize("shop_fails_at", [20, 50])
def test_a_needed_service_and_its_follower_each_keep_their_page(shop_fails_at, lost):
    services = {"shop": {"needs": ["database"]}, "database": {}}
    story = story_of(services, 120, database=[range(20, 90)], shop=[range(shop_fails_at, 90)])
    assert_is_approved(story.backtest())
    assert missed_services(story.backtest({lost: 3600})) == [lost]


def test_a_service_that_was_not_down_for_long_enough_needs_no_page():
    story = story_of({"shop": {}, "blog": {"page_after": "10m"}}, 120, shop=[range(20, 90)], blog=[range(20, 90)])
    assert_is_approved(story.backtest())


def test_a_later_page_is_not_a_missed_one():
    story = story_of(SHOP_AND_BLOG, 120, shop=[range(20, 90)], blog=[range(20, 90)])
    result = story.backtest({"shop": 30, "blog": 40})
    assert_is_approved(result)
    assert result.incidents[0].delay_seconds == pytest.approx(30, abs=2)


@pytest.mark.parametrize("blog", [[], [range(20, 300)]], ids=["alone", "in a shared incident"])
def test_the_page_for_a_return_does_not_stand_for_the_first_outage(blog):
    story = story_of(SHOP_AND_BLOG, 320, shop=[range(20, 40), range(70, 300)], blog=blog)
    assert_is_approved(story.backtest())
    assert missed_services(story.backtest({"shop": 25})) == ["shop"]


def test_the_delay_is_not_that_of_the_page_for_the_previous_outage():
    story = story_of(SHOP_AND_BLOG, 220, shop=[range(20, 40), range(70, 220)], blog=[range(20, 220)])
    first, second = story.backtest().incidents
    assert first.delay_seconds == first.recorded_delay_seconds
    assert second.delay_seconds == second.recorded_delay_seconds


def test_the_page_for_one_tenant_does_not_stand_for_an_earlier_one():
    story = RecordedStory({"api": {"counters": COUNTED}})
    story.play(30)
    story.play(50, failing(1.0, part="acme"))
    story.play(200, failing(1.0, part="birch"))
    assert_is_approved(story.backtest())
    result = story.backtest({"api": 100})
    assert result.pages
    assert missed_services(result) == ["api"]


def test_the_recorded_delay_of_an_incident_that_paged_twice_is_that_of_its_first_page():
    story = RecordedStory({"api": {"counters": COUNTED}})
    story.play(30)
    story.play(50, failing(1.0, part="acme"))
    story.acknowledge()
    story.play(100, lambda stream: float(stream.part in ("acme", "birch")))
    (incident,) = story.recorded
    first_page, _ = [entry.at for entry in incident.timeline if entry.event == "paged"]
    (compared,) = story.backtest().incidents
    assert compared.recorded_delay_seconds == compared.delay_seconds == first_page - incident.first_failure_at


def test_a_lost_first_page_is_missed_although_the_second_came_after_the_span():
    (incident,) = story_of({"shop": {}}, 40, shop=[range(20, 40)]).recorded
    (first_page,) = [entry for entry in incident.timeline if entry.event == "paged"]
    second_page = replace(first_page, at=START + 200)
    about_tables = replace(incident, affected=(), paged_at=second_page.at, timeline=(first_page, second_page))
    without_pages = Backtest("new", CfaConfig(), since=START, until=START + 100)
    assert [missed.incident for missed in without_pages.result([about_tables]).missed] == [incident.id]


def test_a_page_is_false_if_only_another_service_has_an_incident():
    story = story_of(SHOP_AND_BLOG, 120, shop=[range(20, 90)], blog=[range(60, 90)])
    of_shop = [incident for incident in story.recorded if incident.services == ("shop",)]
    assert [page.scope["service"] for page in story.backtest(recorded=of_shop).false_pages] == ["blog"]


@pytest.mark.parametrize("span", [{"since": 50}, {"until": 40}], ids=["before", "after"])
def test_a_page_outside_the_span_is_not_missed(span):
    story = story_of({"shop": {"page_after": "25s"}}, 120, shop=[range(20, 90)])
    assert_is_approved(story.backtest(**span))


def test_an_earlier_episode_counts_although_the_incident_reopened_after_the_span():
    story = story_of({"shop": {}}, 320, shop=[range(20, 40), range(200, 210)])
    (incident,) = story.recorded
    assert incident.earlier
    assert_is_approved(story.backtest(until=150))
    assert missed_services(story.backtest({"shop": 3600}, until=150)) == ["shop"]


@pytest.mark.parametrize(
    ("reason", "fields"),
    [
        ("job", {"job": JobRuns(schedule="every 24 h", since=START)}),
        ("test_page", {"category": "fire_drill"}),
        ("fivenines_itself", {"category": "monitoring", "scope": {"destination": "pager"}}),
        ("fivenines_itself", {"category": "monitoring", "scope": {"trouble": "disk_full", "service": "shop"}}),
        ("burn_rate", {"reason": "budget_burn"}),
        ("bulk_counters", {"reasons": {}, "evidence": IncidentEvidence(hosts=("customers",))}),
    ],
)
def test_a_page_that_the_feed_cannot_replay_is_left_out_and_named(reason, fields):
    story = story_of({"shop": {}}, 40, shop=[range(20, 40)])
    other = replace(story.recorded[0], id="i-other", affected=(), source=DetectorKind.NOT_RECORDED, **fields)
    result = story.backtest({"shop": 3600}, recorded=[other])
    assert result.incidents == ()
    assert result.left_out == (LeftOut(incident="i-other", reason=reason),)
