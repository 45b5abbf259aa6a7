"""The latencies behind graphs with steps of seconds."""

from cfa.statistics.recent_latency import RecentLatency

FAST = (2, 0, 0)
SLOW = (0, 0, 1)


def test_slow_probes_show_only_in_their_own_step_and_check():
    latency = RecentLatency()
    for second, histogram in ((3000, FAST), (3021, SLOW), (3009, FAST), (3022, SLOW)):
        latency.add("shop", second, histogram)
    latency.add("blog", 3000, SLOW)
    steps = latency.histograms(["shop", "new"], range(3000, 3030, 10))
    assert steps[:, :3].tolist() == [[4, 0, 0], [0, 0, 0], [0, 0, 2]]


def test_probes_are_forgotten_after_an_hour():
    latency = RecentLatency()
    latency.add("shop", 3000, FAST)
    latency.add("shop", 6610, SLOW)
    assert latency.histograms(["shop"], range(3000, 6630, 30)).sum() == 1


def test_a_check_that_is_no_longer_probed_is_dropped_after_an_hour():
    latency = RecentLatency()
    latency.add("removed", 3000, FAST)
    latency.add("always failing", 6000, (0, 0, 0))
    latency.add("shop", 6000, SLOW)
    latency.drop_silent_checks(6610)
    assert latency.histograms(["removed", "shop"], range(3000, 6630, 30)).sum() == 1
