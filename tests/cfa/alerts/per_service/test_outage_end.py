"""An outage of real requests has one length in the console, on a status page, in the report and in its all-clear."""

import msgspec
import pytest

from cfa.api.public.summary import page_content
from cfa.messages.view import incident_view
from cfa.reports.model.incidents import ReportedIncident
from dashboards.console.incident import duration_of
from fivenines_core.wire import api_incidents
from tests.cfa.detectors.traffic.story import ALL_THREE, failing
from tests.cfa.status_story import CountedStory
from tests.cfa.world import START

ELM_FAILS = failing(1, part="elm")


class _Story(CountedStory):
    def __init__(self, every=2):
        super().__init__({"api": ALL_THREE}, every=every, status_pages={"elm": {"services": ["api/elm"]}})
        self.per_second = dict.fromkeys(("acme", "birch", "cedar", "elm"), 20)
        self.play(60)

    @property
    def incident(self):
        return self.stored[self.incident_id]

    def outages_on(self, page):
        situation = self.situation()
        (incident,) = page_content(page, situation, {}).summary.incidents
        return incident.outages


@pytest.mark.slow
@pytest.mark.parametrize("every", [2, 10])
@pytest.mark.parametrize("fault", [ELM_FAILS, failing(1)], ids=["one tenant", "everybody"])
def test_an_outage_of_requests_lasts_as_long_on_every_screen(fault, every):
    story = _Story(every)
    story.play(40, fault)
    story.play(90)

    assert len(story.config.cfa.status_pages) == 2
    for page in story.config.cfa.status_pages:
        assert [outage.duration_seconds for outage in story.outages_on(page)] == [40]
    in_console = msgspec.convert(incident_view(story.incident), api_incidents.Incident)
    assert duration_of(in_console, START + story.second) == "40 s"
    assert [outage.duration_seconds for outage in ReportedIncident.of(story.incident).outages] == [40]
    all_clear = story.text(story.to()[-1])
    assert "after 40 s" in all_clear
    page = story.to()[0]
    assert story.incident.first_failure_at == page.incident.first_failure_at, "the start is the one that was announced"


@pytest.mark.slow
def test_an_outage_is_not_stretched_over_counts_that_failed_only_in_part():
    story = _Story(every=10)
    story.play(5)
    story.play(40, failing(1))
    story.play(90)
    assert story.incident.outages() == [pytest.approx((START + 65, START + 105))]


@pytest.mark.slow
@pytest.mark.parametrize(("every", "late", "seconds"), [(2, 1, 40), (10, 5, 40), (10, 8, 41), (30, 10, 100)])
def test_status_pages_have_all_the_downtime_of_counts_that_failed_only_in_part(every, late, seconds):
    story = _Story(every)
    story.play(late)
    story.play(seconds, failing(1))
    story.play(150)
    assert story.incident.duration_seconds == pytest.approx(seconds)
    for page in story.config.cfa.status_pages:
        assert [outage.downtime_seconds for outage in story.outages_on(page)] == [seconds]


@pytest.mark.slow
def test_a_status_page_lists_each_of_two_close_outages_once():
    story = _Story(every=10)
    story.play(5)
    story.play(60, failing(1))
    story.play(30)
    story.play(40, failing(1))
    story.play(900)
    for page in story.config.cfa.status_pages:
        assert [outage.downtime_seconds for outage in story.outages_on(page)] == [40, 60], "newest first"


@pytest.mark.slow
def test_a_muted_tenant_that_goes_on_failing_does_not_prolong_the_outage_of_another():
    story = _Story()
    story.per_second["acme"] = 200
    story.plan(3600, scope={"service": "api", "table": "api/acme"})
    story.play(40, lambda stream: stream.part in ("acme", "elm"))
    story.play(120, failing(1, part="acme"))
    story.play(60)
    paged = next(incident for incident in story.stored.values() if incident.paged_at)
    assert paged.duration_seconds == pytest.approx(40, abs=2)
    for page in story.config.cfa.status_pages:
        assert [outage.duration_seconds for outage in story.outages_on(page)] == [pytest.approx(40, abs=2)]
