"""A stall of the canary spoils only the probes that it can explain."""

import pytest

from canary.self_check.selfcheck import LAG_TICK_SECONDS, LagTicker
from canary.self_check.stalls import StallLog


def stalled(*spans):
    log = StallLog()
    for start, end in spans:
        log.record(start, end)
    return log


@pytest.mark.parametrize(
    ("stalls", "timeout", "is_explained"),
    [
        ([(1.0, 1.6)], 2, True),
        ([(-3.0, 0.1)], 2, False),
        ([(1.0, 1.6)], 30, False),
        ([(at, at + 0.7) for at in range(0, 30, 5)], 30, False),
        ([(at * 0.3, at * 0.3 + 0.2) for at in range(6)], 2, True),  # a saturated loop, without one long stall
        ([(at * 0.1, at * 0.1 + 0.02) for at in range(20)], 2, False),
        ([(10.0, 15.0)], 30, True),
    ],
)
def test_a_timeout_counts_if_the_probe_had_most_of_its_time(stalls, timeout, is_explained):
    assert stalled(*stalls).explains_failure(0.0, timeout, is_timeout=True) == is_explained


def test_another_failure_counts_unless_the_process_was_stalled():
    assert not stalled((0.0, 4.0)).explains_failure(0.0, 4.1, is_timeout=False)
    assert stalled((0.0, 5.0)).explains_failure(0.0, 5.1, is_timeout=False)
    assert not stalled((0.0, 5.0)).explains_failure(5.0, 5.1, is_timeout=False)


@pytest.mark.parametrize(
    ("stalls", "ended", "timeout", "is_explained"),
    [
        ([(1.0, 4.0)], 5.0, 2, False),
        ([(1.0, 4.0)], 4.0, 2, True),  # something else than the deadline gave up
        ([], 1.0, 30, False),
        ([(1.0, 9.0), (21.0, 29.0)], 46.0, 30, False),
    ],
)
def test_a_timeout_of_a_check_counts_if_its_stalls_were_made_up_for(stalls, ended, timeout, is_explained):
    assert stalled(*stalls).explains_timeout(0.0, ended, timeout) == is_explained


def test_a_stall_that_several_probes_see_is_counted_once():
    assert stalled((1.0, 1.5), (1.0, 1.6), (1.0, 1.55)).lost_seconds(1.0, 10.0) == pytest.approx(0.6)
    assert stalled((1.0, 1.5), (1.0, 1.6), (1.0, 1.55)).total_seconds == pytest.approx(0.6 + LAG_TICK_SECONDS / 2)


def test_a_fast_service_is_not_slow_if_the_canary_stalls_at_every_round_trip():
    """The process runs for a moment every 0.6 s. Its ticker notices each stall only from the next tick on."""
    ticker = LagTicker()
    for turn in range(5):
        ticker._expected = 1 + turn * 0.6 + LAG_TICK_SECONDS
        ticker._record_lag(1 + turn * 0.6 + 0.6)
    assert ticker.running_seconds(1.0, 4.0) < 0.05
    ticker._expected = 7.0
    assert ticker.running_seconds(1.0, 6.0) == pytest.approx(2.0)
