"""When slow responses page, and when that page ends."""

from dataclasses import replace

import pytest

from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, Series
from tests.cfa.detectors.slow.story import API, UNSPLIT, SlowStory, histogram
from tests.cfa.detectors.traffic.story import ALL_THREE

pytestmark = pytest.mark.slow


def story_of(settings=API, *, per_second=None, every=10, **sections) -> SlowStory:
    """Return a story that has been fast for a while."""
    story = SlowStory({"api": settings}, every=every, **sections)
    story.per_second = per_second or {"acme": 6, "birch": 4}
    story.recover(600)
    return story


def test_requests_that_are_all_slow_page_after_five_minutes_in_the_incident_of_their_ticket():
    story = story_of()
    story.crawl(330)
    assert story.lines() == ["TICKET api: slow responses", "PAGE api: slow responses"]
    assert 900 <= story.pages()[0] <= 920
    assert len(story.incident_ids()) == 1
    assert story.downtime() == 0


@pytest.mark.parametrize("every", [10, 60])
@pytest.mark.parametrize(("share", "pages"), [(0.45, 0), (0.55, 1), (0.9, 1)])
def test_half_of_the_requests_of_ten_minutes_page(share, pages, every):
    story = story_of(every=every)
    story.crawl(700, share)
    assert len(story.pages()) == pages


def test_a_burst_that_outweighs_ten_minutes_does_not_page():
    story = story_of()
    story.per_second = {"acme": 600}
    story.crawl(180, 0.95)
    story.per_second = {"acme": 6}
    story.recover(600)
    assert story.pages() == []


def test_a_quiet_service_pages_with_its_twentieth_slow_request():
    story = story_of(per_second={"acme": 1 / 120})
    story.hosts = {"az1": 1.0}
    story.crawl(19 * 120 - 60)
    assert story.pages() == []
    story.crawl(300)
    assert len(story.pages()) == 1


@pytest.mark.parametrize(("share", "pages"), [(0.9, 0), (1.0, 1)])
def test_with_an_objective_below_ninety_per_cent_only_a_lack_of_fast_responses_pages(share, pages):
    story = story_of(API | {"slow": {"limit": "500 ms", "objective": "80 %"}})
    story.crawl(700, share)
    assert len(story.pages()) == pages


def test_clients_page_although_the_servers_are_fast():
    story = story_of(ALL_THREE | {"slow": "500 ms"})
    story.crawl(330, source="clients")
    assert [sent.incident.side for sent in story.to() if sent.notify == "trigger"] == ["client"]


def test_the_page_stays_while_a_quarter_is_slow_and_ends_below_that():
    story = story_of()
    story.crawl(330)
    story.crawl(900, 0.3)
    story.restart()
    assert story.kinds()[-1] == "trigger"
    story.crawl(120, 0.2)
    assert story.lines()[-1].startswith("RESOLVED api: fast again after 20 min")


def test_fewer_than_twenty_fast_responses_are_no_recovery():
    story = story_of()
    story.crawl(330)
    story.per_second = {"acme": 0.02}
    story.recover(700)
    assert not any(line.startswith("RESOLVED") for line in story.lines())


def test_a_page_is_closed_and_not_resolved_when_durations_cease():
    story = story_of()
    story.crawl(330)
    story.has_durations = False
    story.recover(1_900)
    assert story.lines()[-1].startswith("CLOSED api: closed for lack of results")


def test_a_page_is_closed_when_its_limit_is_removed():
    story = story_of()
    story.crawl(330)
    story.restart({"api": {"counters": API["counters"]}})
    story.crawl(30)
    assert story.lines()[-1].startswith("CLOSED api: no longer monitored")
    story.restart()
    assert story.evaluator.slowness is None


def test_a_return_is_an_update_and_pages_if_it_lasts():
    story = story_of()
    story.crawl(330)
    story.recover(700)
    story.crawl(500)
    story.recover(700)
    assert [(kind, reason) for kind, reason, _ in story.news()][2:] == [
        ("resolve", "recovered"),
        ("update", "returned"),
        ("trigger", "stays_down"),
        ("resolve", "recovered"),
    ]
    assert len(story.incident_ids()) == 1


def test_a_return_gets_no_all_clear_while_it_is_slow_once_more():
    story = story_of()
    story.crawl(330)
    story.recover(700)
    story.crawl(330)
    story.recover(500)
    story.crawl(480)
    assert story.kinds().count("resolve") == 1
    assert story.kinds()[-1] == "trigger"


def test_a_page_that_was_resolved_by_hand_comes_again_only_for_new_slow_responses():
    story = story_of()
    story.crawl(400)
    story.act("resolve", story.sent[-1].incident.id)
    story.crawl(280)
    assert len(story.pages()) == 1
    story.crawl(60)
    assert len(story.pages()) == 2


def test_half_of_the_probes_page_after_thirty_seconds():
    story = story_of()
    story.crawl(20, source="checks")
    story.recover(100)
    assert story.sent == []
    story.crawl(45, 0.6, source="checks")
    assert story.lines() == ["PAGE api: slow responses on GET /"]
    story.recover(100)
    assert story.lines()[-1].startswith("RESOLVED")


def test_fewer_slow_probes_page_once_they_threaten_the_budget():
    story = story_of(API | {"slow": {"limit": "500 ms", "objective": "99.98 %"}})
    story.crawl(200, 0.2, source="checks")
    assert [sent.incident.severity for sent in story.to()] == ["ticket", "page"]


class ProbedStory(SlowStory):
    """The servers count each probe among the real requests."""

    def _sample(self, stream, source):
        reading = super()._sample(stream, source)
        fast, slow = (reading.latency[0], sum(reading.latency[1:])) if reading.latency else (0, 0)
        probes = self.every["servers"]
        return replace(reading, counts={Outcome.SUCCESS: fast + slow + probes}, latency=histogram(fast + probes, slow))


@pytest.mark.parametrize("every", [2, 15, 60])
def test_our_fast_probes_do_not_hide_a_quiet_services_slow_requests(every):
    story = ProbedStory({"api": {"counters": UNSPLIT, "slow": "500 ms"}}, every=every)
    story.hosts = {"az1": 1.0}
    story.per_second = {"acme": 0.02}
    story.recover(600)
    story.crawl(1_150)
    assert story.lines()[-1] == "PAGE api: slow responses"


def test_probes_that_are_slow_only_on_their_way_hold_back_no_page():
    story = ProbedStory({"api": {"counters": UNSPLIT, "slow": "500 ms"}}, every=2)
    story.hosts = {"az1": 1.0}
    story.per_second = {"acme": 10}
    story.recover(600)
    story.slow = lambda stream: 0.02 if stream.source == "checks" else 1.0
    story.play(340)
    assert story.lines()[-1].startswith("PAGE api: slow responses")


def test_the_minutes_before_an_all_clear_do_not_page_again():
    story = story_of()
    story.crawl(360)
    story.crawl(900, 0.005)
    assert story.kinds() == ["ticket", "trigger", "resolve"]


def test_fast_refusals_are_no_recovery():
    story = story_of()
    story.crawl(360)
    detector = story.evaluator.slowness
    for at in range(int(story.evaluator.at), int(story.evaluator.at) + 300, 10):
        parts = PartReadings(
            series=Series(source=Source.SERVER, host="a", zone="az1", operation=OperationClass.CHECK, resource="api"),
            at=at,
            counts={Outcome.SUCCESS: {"acme": 100}},
            latency={"acme": histogram(100, 0)},
            refused_successes={"acme": 100},
        )
        detector.ingest(
            FeedEntry(cursor=0, received_at=at, host="a", zone="", source=Source.SERVER, by_part=(parts,)), at
        )
        report, _ = detector.judge(["api"], at, resolved_at=0, is_down=False)
        assert report.finding.pages


def test_probes_that_the_servers_do_not_count_erase_no_fast_requests():
    story = story_of({"counters": UNSPLIT, "slow": {"limit": "500 ms", "objective": "90 %"}}, per_second={"acme": 0.5})
    story.crawl(600, 0.08)
    assert story.sent == []


class RoutedStory(SlowStory):
    """The servers' routes show that they count no probe."""

    def _sample(self, stream, source):
        return replace(super()._sample(stream, source), probes_max=0)


@pytest.mark.parametrize("per_second", [1.1, 1.3, 1.6])
def test_a_histogram_without_the_probed_route_keeps_its_true_share(per_second):
    story = RoutedStory({"api": {"counters": UNSPLIT, "slow": "500 ms"}})
    story.hosts = {"az1": 1.0}
    story.per_second = {"acme": per_second}
    story.recover(600)
    story.crawl(900, 0.2)
    assert story.kinds() == ["ticket"]
    finding = story.evaluator.slowness.responses_of("api").sources["servers"].finding
    assert finding.counts.share == pytest.approx(0.2, abs=0.01)


def test_without_a_limit_nothing_is_kept():
    story = story_of({"counters": API["counters"]})
    story.crawl(330)
    assert story.sent == []
    assert story.evaluator.slowness is None


def test_a_page_goes_on_under_a_new_name_and_after_the_clock_is_set_back():
    story = story_of()
    story.crawl(330)
    story.restart({"pay": API | {"was": "api"}})
    story.second -= 120
    story.crawl(100)
    assert story.kinds() == ["ticket", "trigger"]
    story.recover(250)
    assert story.lines()[-1].startswith("RESOLVED pay: fast again")
