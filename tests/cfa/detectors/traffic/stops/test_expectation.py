"""No traffic is expected when a service's usual idle time begins."""

from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest

from cfa.detectors.traffic.stops.expectation import busy_rate, expected_rate, may_begin_day_off
from cfa.detectors.traffic.stops.volume import SourceVolume

BERLIN = ZoneInfo("Europe/Berlin")
HOLIDAYS = (date(2026, 3, 18), date(2026, 4, 3), date(2026, 10, 28))
HABITS = {
    "nights": lambda time: 7 <= time.hour < 19,
    "weekends": lambda time: time.weekday() < 5,
    "both": lambda time: 7 <= time.hour < 19 and time.weekday() < 5,
}


def is_expected(volume):
    now = volume.until + 180
    return expected_rate(volume, now) is not None and not may_begin_day_off(volume, now)


@pytest.mark.parametrize("month", [3, 10], ids=["clocks go forward", "clocks go back"])
@pytest.mark.parametrize("habit", HABITS)
def test_traffic_is_expected_in_most_working_hours_and_in_no_idle_time(habit, month):
    start = int(datetime(2026, month, 9, tzinfo=BERLIN).timestamp())
    volume = SourceVolume(began_at=start, until=start)
    at_noon = []
    for at in range(start, start + 28 * 86_400, 300):
        time = datetime.fromtimestamp(at, BERLIN)
        is_working = HABITS[habit](time) and time.date() not in HOLIDAYS
        if not is_working:
            assert not is_expected(volume), time
        elif (time.hour, time.minute) == (12, 0) and at > start + 7 * 86_400:
            at_noon.append(is_expected(volume))
        volume.intervals.append(600 if is_working else 2)
        volume.until += 300
    assert at_noon.count(False) <= 1  # a week after a holiday


def test_a_night_that_paged_last_week_is_not_expected_to_be_busy():
    assert is_expected(SourceVolume(began_at=0, until=10**9, intervals=[600] * 2_040))
    assert not is_expected(SourceVolume(began_at=0, until=10**9, intervals=[600] * 24 + [None] * 144 + [600] * 1_872))


@pytest.mark.parametrize(("minutes", "rate"), [([0] * 50 + [120] * 10, 2), ([120, 0] * 25 + [120] * 10, None)])
def test_a_busy_time_among_bursts_is_no_reason_to_expect_more(minutes, rate):
    assert busy_rate(SourceVolume(began_at=0, until=10**9, minutes=minutes), 0.0, 10**9) == rate


def test_a_night_with_only_our_own_probes_was_idle_and_gets_no_ticket_a_week_later():
    volume = SourceVolume(began_at=0, until=10**9, intervals=[600] * 24 + [5] * 144 + [600] * 1_872, minutes=[120] * 60)
    assert busy_rate(volume, 0.4, volume.until) is None
    volume.intervals[24:168] = [200] * 144
    assert busy_rate(volume, 0.0, volume.until) == 2
    assert busy_rate(volume, 0.4, volume.until) is None
