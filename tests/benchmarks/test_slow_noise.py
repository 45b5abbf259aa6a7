"""Hours and days of requests, which are replayed without the stages for failures."""

import numpy as np
import pytest

from benchmarks.slow_noise import EPOCH, config_for, replay

pytestmark = pytest.mark.slow

HOUR, DAY = 3_600, 86_400


def news(objective, seconds, is_slow) -> list[tuple[str, str, float]]:
    """Return each opening, page and end, with its reason and its hour."""
    events = replay(config_for(300, objective), seconds, is_slow, until=0)
    return [(each.event, each.reason, (each.at - EPOCH) / HOUR) for each in events if each.reason != "changed"]


@pytest.mark.parametrize("objective", [0.99, 0.999])
def test_a_busy_service_with_pauses_and_cold_starts_never_pages(objective):
    """It has 500 requests a second on ten servers, and is deployed every hour."""
    random = np.random.default_rng(1)
    share = np.full(8 * HOUR, 0.002)
    # Each server pauses for a second about once a minute, and all of them for five seconds now and then.
    share += 0.1 * random.binomial(10, 1 / 60, len(share))
    for at in random.integers(0, len(share), 16):
        share[at : at + 5] = 1.0
    for hour in range(8):
        at = hour * HOUR + 1_800
        if hour % 2:  # all servers start cold, and warm up within three minutes
            share[at : at + 180] += np.minimum(1.0, np.linspace(2, 0, 180))
        else:  # two at a time start, and each pair is cold for a minute and a half
            for wave in range(5):
                share[at + 60 * wave : at + 60 * wave + 90] += 0.2
    seconds = np.repeat(np.arange(len(share)), 500)
    is_slow = random.random(len(seconds), np.float32) < np.repeat(share.astype(np.float32), 500)
    assert "paged" not in {event for event, _, _ in news(objective, seconds, is_slow)}


def test_a_slow_day_of_a_quiet_service_gets_one_ticket_that_ends_after_a_fast_day():
    seconds = np.arange(0, 4 * DAY, 120)
    is_slow = (np.arange(len(seconds)) % 20 == 0) & (seconds >= DAY) & (seconds < 2.5 * DAY)
    (_, reason, opened_at), (event, end_reason, closed_at) = news(0.99, seconds, is_slow)
    assert (reason, event, end_reason) == ("slow_day", "closed", "recovered")
    assert 36 < opened_at < 42
    assert 72 < closed_at < 84


def test_twice_the_allowed_share_is_no_slow_day():
    seconds = np.arange(0, 2 * DAY, 60)
    assert news(0.99, seconds, np.arange(len(seconds)) % 50 == 0) == []
