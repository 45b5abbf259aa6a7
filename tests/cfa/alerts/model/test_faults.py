"""Each fault of an incident has its own times, title and page, and the time between two is no outage."""

from types import SimpleNamespace

import msgspec
import pytest

from cfa.messages.view import incident_view
from cfa.reports.figures.downtime import _Join
from cfa.reports.figures.trend_outages import OutageTrends
from cfa.reports.model.incidents import ReportedIncident
from dashboards.console.incident_page import _duration_fact, build
from fivenines_core.wire.api_incidents import Incident
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.detectors.jobs.story import after_first_run
from tests.cfa.detectors.traffic.story import ALL_THREE, TrafficStory, failing
from tests.cfa.status_story import CountedStory
from tests.cfa.world import START

pytestmark = pytest.mark.slow


def incident_of(story):
    (incident,) = (each for each in story.evaluator.incidents() if each.severity == "page")
    return incident


def rows(story):
    """Return the title, start, duration and time to page of each row in a report."""
    reported = ReportedIncident.of(incident_of(story))
    return [
        (reported.title_during(r), r.began_at - START, r.duration_seconds, r.paged_at and r.paged_at - r.began_at)
        for r in reported.outages_of(None)
    ]


def about(*expected):
    return [pytest.approx(row, abs=4) for row in expected]


def in_console(story):
    return msgspec.convert(incident_view(incident_of(story)), Incident)


def flapping(*services):
    """Return a story with outages from 10 to 70 and from 130 to 190, which is at 490 now."""
    story = Story({name: {"page_after": "20s"} for name in services})
    story.run(10)
    for healthy_seconds in (60, 300):
        story.run(60, down(*services))
        story.run(healthy_seconds)
    return story


@pytest.mark.parametrize("services", [["shop"], ["shop", "blog"]])
def test_healthy_time_between_returns_is_in_no_duration(services):
    story = flapping(*services)
    story.restart()
    story.run(150, down(*services))
    fact = _duration_fact(in_console(story), START + story.second)
    assert fact.value == "4 min 29 s"  # all three outages; the messages below leave out the one before the reopening
    assert "paged after 2 min" in str(fact)
    story.run(620)
    assert [row[1:] for row in rows(story)] == about((10, 60, 20), (130, 60, None), (490, 150, 120))
    assert incident_of(story).duration_seconds == pytest.approx(210, abs=1)
    assert "back after 3 min 30 s" in incident_of(story).summary
    reported = ReportedIncident.of(incident_of(story))
    assert reported.failing_seconds == pytest.approx(270, abs=1)
    assert OutageTrends([reported], START, START + 9999).response_times(None).pages == 2


def test_a_check_that_fails_in_another_way_while_it_is_watched_gets_its_own_title():
    story = flapping("shop")
    story.failure_of = lambda _: {"status": 503, "reason": "timeout"}
    story.run(30, down("shop"))
    assert "HTTP 500" not in in_console(story).title
    assert ["HTTP 500" in row[0] for row in rows(story)] == [True, True, False]


@pytest.mark.parametrize(
    ("parts", "title"),
    [({"elm", "birch"}, "api: tenant birch is down"), ({"elm", "birch", "acme"}, "api: 100 % of requests fail")],
)
def test_a_second_fault_beside_a_dead_tenant_has_its_own_row(parts, title):
    story = TrafficStory()
    story.play(60)
    story.play(300, failing(1, part="elm"))
    story.play(100, lambda stream: stream.part in parts)
    story.play(200, failing(1, part="elm"))
    story.play(100)
    first, second = story.pages()
    assert rows(story) == about(("api: tenant elm is down", 60, 600, first - 60), (title, 360, 100, second - 360))


def test_another_tenant_that_fails_while_a_return_is_watched_has_its_own_row():
    story = TrafficStory()
    story.play(60)
    for part, healthy_seconds in (("birch", 100), ("birch", 300), ("acme", 640)):
        story.play(80, failing(1, part=part))
        story.play(healthy_seconds)
    first, second = story.pages()
    assert rows(story) == about(
        ("api: tenant birch is down", 60, 80, first - 60),
        ("api: tenant birch is down", 240, 80, None),
        ("api: tenant acme is down", 620, 80, second - 620),
    )


def test_one_outage_that_every_source_sees_is_one_row():
    story = TrafficStory(every=15, delay=10)
    story.play(60)
    story.play(120, failing(1), down("api"))
    story.play(100)
    assert len(rows(story)) == 1


@pytest.mark.parametrize("do_checks_fail", [False, True])
def test_a_page_after_the_ticket_of_a_lone_client_has_its_own_start(do_checks_fail):
    story = TrafficStory()
    story.hosts = {"az1": 0.48, "az2": 0.47, "small": 0.05}
    lone = failing(1, source="clients", host="small")
    story.play(60)
    story.play(300, lone)
    assert story.kinds() == ["ticket"]
    if do_checks_fail:
        story.play(100, lone, down("api"))
    else:
        story.play(100, lambda stream: lone(stream) or stream.part == "elm")
    story.play(100)
    assert [row[1:] for row in rows(story)] == about((360, 100, story.pages()[0] - 360))
    assert "small" not in rows(story)[0][0]
    assert "back after 1 min" in story.text(story.sent[-1])


def test_the_time_in_which_a_flapping_job_worked_is_no_outage():
    story = after_first_run()
    for seconds in (60, 60, 180):
        story.ping("fail")
        story.wait(seconds, step=10)
        story.ping()
        story.wait(300)
    story.wait(600)
    assert [row[2:] for row in rows(story)] == about((60, 0), (60, None), (180, 120))
    assert "after 4 min" in story.text(story.sent[-1])
    assert "apart from 5 min in which nothing failed" in story.text(story.sent[-1])


def test_a_short_fault_is_not_charged_for_the_rest_of_a_long_one():
    story = CountedStory({"api": ALL_THREE})
    story.play(60)
    story.play(200, failing(1, part="birch"))
    story.play(60, failing(1))
    story.play(200, failing(1, part="birch"))
    story.play(100)
    story.situation()
    incident = ReportedIncident.of(incident_of(story))
    join = _Join(
        SimpleNamespace(start=START, end=START + 620, time_zone="UTC", incidents=[incident], outages=incident.outages),
        story.calculator(),
    )
    charged = join.charge(incident.outages, list(join.rows("api")))
    assert [each.downtime_seconds for each in charged] == about(0.39 * 400, 60)
    _, (_, second) = build(in_console(story), {}, [], START + 620).faults
    assert second == "api: 100 % of requests fail; lasted 58 s, paged after 39 s"
