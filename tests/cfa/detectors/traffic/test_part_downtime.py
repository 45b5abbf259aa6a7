"""An outage records the parts that it names, each with its own times and share."""

import pytest

from cfa.detectors.traffic import part_downtime
from cfa.detectors.traffic.failure import PartFailure
from cfa.detectors.traffic.tally import Tally
from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_book import PartBook
from tests.cfa.detectors.checks.story import down
from tests.cfa.detectors.traffic.story import PER_SECOND, TrafficStory, failing
from tests.cfa.world import START

pytestmark = pytest.mark.slow


def downtime_by_part(story):
    story.play(90)
    now = START + story.second
    book = UptimeBook(story.config.cfa.inventory, story.evaluator.uptime_record(since=START), now)
    parts = PartBook(book, PartCounts(["api"], book.inventory.renames), "api", (START, now))
    return {part: parts.uptime(part).downtime_seconds for part in parts.parts()}


@pytest.mark.parametrize(("of_servers", "of_clients"), [(2, 2), (15, 15), (60, 60), (2, 60)])
def test_the_smallest_tenants_fault_is_charged_to_it_alone_at_any_rate_of_samples(of_servers, of_clients):
    story = TrafficStory()
    story.every = {"servers": of_servers, "clients": of_clients}
    story.play(94)
    story.play(100, failing(1.0, part="elm"))
    assert downtime_by_part(story) == {"elm": pytest.approx(100, abs=3)}


def test_replicas_that_are_sampled_in_turn_do_not_lengthen_a_failure():
    """Each of three replicas has a request a second, and is sampled once a minute. All fail for 100 s."""
    failure = PartFailure(found_at=START + 20, worked_at=START, usual_per_second=3)
    named = part_downtime.NamedParts("outage", START - 40)
    for until in range(20, 260, 20):
        bad = max(0, min(until, 100) - max(until - 60, 0))
        failure.add(Tally.of_count(60 - bad, bad, (START + until - 60, START + until)), allowed=0.0001)
        named.follow({"elm": failure}, (), {}, START + until)
    assert sum(stretch.seconds for stretch in named.stretches()["elm"]) == pytest.approx(100, abs=3)


def test_slow_counts_add_nothing_to_an_outage_of_the_checks():
    story = TrafficStory(every=60)
    story.play(100)
    story.play(45, failing(1.0), down("api"))
    assert downtime_by_part(story) == pytest.approx(dict.fromkeys(PER_SECOND, 45), abs=3)


def test_a_part_that_fails_twice_in_one_outage_is_not_charged_the_time_between(monkeypatch):
    monkeypatch.setattr(part_downtime, "MAX_STRETCHES", 2)
    story = TrafficStory()
    story.play(20)
    for of_elm in (1.0, 0.0, 1.0, 0.0):
        shares = {"acme": 0.1, "birch": 0.0, "elm": of_elm}
        story.play(100, lambda stream, shares=shares: shares[stream.part])
        story.restart()
    assert downtime_by_part(story) == pytest.approx({"acme": 40, "elm": 200}, abs=3)
    for outage in story.evaluator.recorder.outages["api"].values():
        assert [(start - START, end - START) for start, end, _ in outage.parts["elm"]] == [(20, 120), (220, 320)]
