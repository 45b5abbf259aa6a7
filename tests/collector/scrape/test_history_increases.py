"""A long history has the increases that the tracker finds if it is shown every sample."""

import random

import numpy as np
import pytest

from collector.scrape.history_increases import increases_of
from collector.scrape.history_samples import SeriesSamples
from collector.scrape.prometheus_response import QueryResponse
from collector.scrape.prometheus_websockets import WebSockets
from collector.scrape.series_tracker import SeriesTracker

REPLICA_LABELS = ["replica"]


def odd_counter(rng, times, restarts, labels):
    """Return a counter that may be born late, end early, pause, dip, expire, and count fractions."""
    oddness = rng.choice([0, 0.02, 0.2])
    first = rng.choice([0, rng.randrange(len(times))])
    last = rng.choice([len(times), rng.randint(first + 1, len(times))])
    value = rng.choice([0, 5, 1_000])
    paused = 0
    samples = []
    for at in times[first:last]:
        if at in restarts or rng.random() < oddness / 4:
            value = 0
        if rng.random() < oddness / 4:
            value *= 0.9
        if rng.random() < oddness / 2:
            paused = rng.choice([1, 2, 12])
        value += rng.choice([0, 0, 0.4, 1, 30])
        if paused and samples:
            paused -= 1
        else:
            samples.append((at, value * 0.8 if rng.random() < oddness / 2 else value))
    return SeriesSamples(labels, *np.array(samples, float).T)


def odd_history(rng):
    """Return the counters of some processes. Some are scraped by a pair, whose series may have been merged."""
    counters = []
    for instance in "abc"[: rng.randint(1, 3)]:
        every = rng.choice([15, 60])
        steps = [every, every, every + 0.004, 2 * every, *rng.choices([every, 700, 3, 0.5], [10, 3, 3, 1])]
        for replica in rng.choices(["0", "01"], [10, 1])[0]:
            times = (rng.uniform(0, every) + np.cumsum(rng.choices(steps, [30, 30, 5, 1, 3], k=80))).tolist()
            restarts = rng.sample(times, rng.choice([0, 1, 4]))
            for code in range(rng.randint(1, 5)):
                labels = {"instance": instance, "code": str(code), "replica": replica}
                counters.append(odd_counter(rng, times, restarts, labels))
    return counters


def tracked(counters, since):
    tracks = [counter.as_track() for counter in counters]
    earlier = [counter.where(counter.times <= since).as_track() for counter in counters]
    tracker = SeriesTracker(REPLICA_LABELS)
    tracker.began_at = since
    tracker.commit(tracker.advance([track for track in earlier if track.samples]))
    increases = tracker.advance(tracks).increases
    return [
        sorted([each.since, each.at, *each.counts] for each in increases if each.track is track) for track in tracks
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_leaving_out_steady_samples_changes_no_increase(seed):
    rng = random.Random(seed)
    for number in range(50):
        counters = odd_history(rng)
        since = rng.choice([0.0, rng.uniform(0, 1_500), float(rng.choice(counters[0].times))])
        tables = increases_of(counters, since, REPLICA_LABELS, WebSockets(QueryResponse("success")))
        assert [sorted(table.tolist()) for table in tables] == tracked(counters, since), number
