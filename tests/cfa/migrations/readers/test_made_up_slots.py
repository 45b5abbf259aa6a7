"""An outage of traffic that a release up to 0.4.0 has recorded keeps its seconds."""

import random

import numpy as np
import pytest

from cfa.migrations.readers.made_up_slots import FailedRequests, OutageRecord, with_made_up_slots
from cfa.uptime.requests.counts import IntervalSums, Requests
from cfa.uptime.requests.rules import downtime_of
from fivenines_core.model.spans import Stretch, seconds_between
from fivenines_core.wire.slots import SLOTS_PER_INTERVAL, whole_slots

INTERVALS = np.arange(0.0, 7200, 300)


def random_stretches(chance: random.Random) -> tuple[Stretch, ...]:
    """Return short and long stretches of mild and total failure, some with pauses between them."""
    stretches = []
    start = chance.randrange(100, 400)
    for _ in range(chance.randint(1, 4)):
        end = start + chance.choice([2, 13, 70, 1100])
        stretches.append(Stretch(start, end, chance.choice([0.002, 0.04, 1 / 3, 1.0])))
        start = end + chance.choice([0, 0, 7, 400])
    return tuple(stretches)


@pytest.mark.slow
@pytest.mark.parametrize("notes_failures", [True, False], ids=["0.4.0", "0.3.0"])
@pytest.mark.parametrize("requests", [2, 100_000], ids=["quiet", "busy"])
def test_a_recorded_outage_keeps_its_seconds(requests: int, notes_failures: bool) -> None:
    for seed in range(100):
        chance = random.Random(seed)
        stretches = random_stretches(chance)
        readable = [(chance.choice([0, 93]), stretches[-1].end + chance.choice([0, 4, 900]))]
        if requests < SLOTS_PER_INTERVAL:  # a piece of a slot would have less than one request
            readable = [whole_slots(*readable[0])]
        failed = np.ceil([seconds_between(stretches, start, start + 300) / 300 * requests for start in INTERVALS])
        sums = IntervalSums(INTERVALS[failed > 0], requests - failed[failed > 0], failed[failed > 0])
        noted = (
            tuple(map(FailedRequests, sums.starts, sums.starts + 300, sums.failed, strict=True))
            if notes_failures
            else ()
        )
        counted = Requests(sums, worked=readable)
        converted = with_made_up_slots(counted, [OutageRecord(stretches, noted)], readable, read_back=[], kept_from=0)
        downtime = downtime_of(converted, readable)
        assert downtime.total_seconds == pytest.approx(sum(each.seconds for each in stretches), abs=1e-4), seed
        assert downtime.estimated_seconds == 0, seed


def test_the_failures_that_an_open_outage_had_yet_to_record_continue_it() -> None:
    """Ten requests a second fail from 100 to 200. The release recorded them until 145, and counted them until 160."""
    noted = (FailedRequests(0, 300, 450),)
    record = OutageRecord([Stretch(100, 145)], noted)
    before = IntervalSums(starts=np.array([0.0]), good=np.array([1000.0]), failed=np.array([600.0]))
    after = Requests.of_samples(np.array([160.0]), np.array([200.0]), good=np.array([0.0]), failed=np.array([400.0]))
    readable = [(0.0, 200.0)]

    converted = with_made_up_slots(
        Requests(before, after.slots, readable), [record], readable, read_back=[], kept_from=0
    )
    downtime = downtime_of(converted, readable)
    assert (downtime.spans(), downtime.total_seconds) == ([(100, 200)], pytest.approx(100))
