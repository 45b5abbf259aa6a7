"""An outage records the parts that it names, each with its own times and share."""

import numpy as np
import pytest

from cfa.detectors.traffic.count_table import CountTable
from cfa.detectors.traffic.measuring import KnownTimes, Steps
from cfa.detectors.traffic.meter import Meter
from cfa.uptime.book import UptimeBook
from cfa.uptime.ledger.part_counts import PartCounts
from cfa.uptime.part_book import PartBook
from cfa.uptime.record import FailedRequests
from fivenines_core.model.spans import Stretch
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
    until = np.arange(20.0, 160.0, 20.0)
    failed = np.minimum(until, 100) - np.maximum(until - 60, 0)
    healthy_until = np.array([-20.0, 0.0, 160.0, 180.0])
    ends = np.concatenate([until, healthy_until])
    counts = CountTable(ends - 60, ends, np.full(len(ends), 60), np.concatenate([failed, np.zeros(4)]))
    steps = Steps([-40, 0, 60, 120, 140], counts, counts.requests, (-40, 140), KnownTimes())
    stretches = steps.stretches(counts.requests, counts.failed, previous_share=0.0)
    assert sum(stretch.seconds for stretch in stretches) == pytest.approx(100, abs=3)


def test_slow_counts_add_nothing_to_an_outage_of_the_checks():
    story = TrafficStory(every=60)
    story.play(100)
    story.play(45, failing(1.0), down("api"))
    assert downtime_by_part(story) == pytest.approx(dict.fromkeys(PER_SECOND, 45), abs=3)


def test_a_part_that_fails_twice_beside_another_has_two_records():
    story = TrafficStory()
    story.play(20)
    for of_elm in (1.0, 0.0, 1.0, 0.0):
        shares = {"acme": 0.2, "birch": 0.0, "elm": of_elm}
        story.play(100, lambda stream, shares=shares: shares[stream.part])
        story.restart()
    assert downtime_by_part(story) == pytest.approx({"acme": 80, "elm": 200}, abs=3)
    outages = story.evaluator.recorder.outages["api"].values()
    of_elm = [each for each in outages if each.source == "servers" and each.scope == {"table": "api/elm"}]
    assert [(each.started_at - START, each.ended_at - START) for each in of_elm] == [(20, 120), (220, 320)]


def test_a_long_outage_takes_bounded_memory_and_keeps_its_downtime():
    meter = Meter()
    for start in range(0, 30_000, 300):
        step = Stretch(start, start + 300, 0.25 if start % 600 else 0.75)
        meter = meter.extended([step], [FailedRequests(*step.span, 10)]).condensed(8).with_inner_intervals_joined()
    assert (len(meter.stretches), len(meter.failed)) == (8, 7)
    assert sum(stretch.seconds for stretch in meter.stretches) == pytest.approx(15_000)
    assert sum(each.requests for each in meter.failed) == 1000
