"""A silence is a gap where the same local time usually has requests, unless it often has such pauses."""

import datetime as dt
import random
from zoneinfo import ZoneInfo

import pytest

from cfa.uptime.excuses import Excuse
from cfa.uptime.service_gaps import gaps_of, unexplained_gaps
from fivenines_core.wire.part import WholeService
from tests.cfa.uptime.quiet_weeks import DAY, HOUR, QuietLog, recorded

BERLIN = "Europe/Berlin"


def local(day, hour=0, minute=0):
    """Return a time in October 2026, whose clocks go back on Sunday the 25th."""
    return int((dt.datetime(2026, 10, 1, hour, minute, tzinfo=ZoneInfo(BERLIN)) + dt.timedelta(day - 1)).timestamp())


OCTOBER = (local(1), local(32))
DEAD = (local(27, 10, 15), local(27, 11, 40))


def office_log(*dead, days=range(1, 34), pause=100):
    """Return a log with requests on weekdays from 08:00 to 18:00."""
    weekdays = [day for day in days if day % 7 not in (3, 4)]
    times = [at for day in weekdays for at in range(local(day, 8), local(day, 18), pause)]
    return QuietLog([(at, "elm", True) for at in times if not any(start <= at < end for start, end in dead)])


async def gaps_in(log, period=OCTOBER, zone=BERLIN, **record):
    return list(gaps_of((await log.lines(*period, **record)).calculator, "api", period, zone).likely)


async def test_nights_weekends_and_a_change_of_clocks_are_no_gaps():
    assert await gaps_in(office_log(DEAD)) == [DEAD]


@pytest.mark.slow
async def test_the_weekend_of_a_change_of_clocks_is_no_gap_in_a_zone_that_has_none():
    assert await gaps_in(office_log(DEAD, days=range(1, 58)), zone="UTC") == [DEAD]


async def test_a_silence_that_still_lasts_hides_no_earlier_gap():
    log = office_log(DEAD, days=range(26, 31))
    log.now = local(38)
    log.record.watched.logged_until = log.record.watched.followed_until = {"api": local(36, 12)}
    assert await gaps_in(log, period=(local(26), local(31))) == [DEAD]


@pytest.mark.slow
async def test_a_week_has_the_gaps_that_its_month_has():
    log = office_log(DEAD)
    assert await gaps_in(log, (local(26), local(33))) == [DEAD]
    assert await gaps_in(log, (local(19), local(26))) == []


async def test_a_job_that_runs_by_utc_has_no_gaps_after_the_clocks_change():
    times = [at for at in range(local(1), local(34), 100) if 8 * HOUR <= at % DAY < 12 * HOUR]
    assert await gaps_in(QuietLog([(at, "elm", True) for at in times])) == []


async def test_a_gap_is_trimmed_to_the_hours_that_usually_have_requests():
    over_weekend = (local(16, 16), local(19, 10))
    assert await gaps_in(office_log(over_weekend)) == [(local(16, 16), local(16, 18)), (local(19, 8), local(19, 10))]


@pytest.mark.parametrize(("pause", "is_gap"), [(10, True), (100, False)])
async def test_the_last_half_hour_of_a_day_is_a_gap_only_if_it_is_usually_busy(pause, is_gap):
    dead = (local(14, 17, 30), local(14, 18))
    assert await gaps_in(office_log(dead, days=range(1, 23), pause=pause)) == [dead] * is_gap


async def test_a_short_log_is_compared_with_its_other_days():
    dead = (local(7, 10), local(7, 12))
    assert await gaps_in(office_log(dead, days=range(5, 10))) == [dead]


async def test_the_second_weekend_of_a_log_shows_that_the_first_was_no_gap():
    assert await gaps_in(office_log(days=range(5, 21))) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_random_visitors_leave_no_gap_but_a_dead_day_does(seed):
    times = random.Random(seed).choices(range(*OCTOBER), k=31 * 30)
    assert await gaps_in(QuietLog([(at, "elm", True) for at in times])) == []
    gaps = await gaps_in(QuietLog([(at, "elm", True) for at in times if not local(14) <= at < local(15)]))
    assert sum(end - start for start, end in gaps) > 0.9 * DAY
    assert local(13, 18) < gaps[0][0] < gaps[-1][1] < local(15, 6)


@pytest.mark.parametrize(
    ("record", "expected"),
    [
        pytest.param({}, [DEAD], id="unexplained"),
        pytest.param({"recorded_times": [recorded("api", DEAD[0] + 20, DEAD[1] - 20)]}, [], id="recorded"),
        pytest.param({"recorded_times": [recorded("api/elm", *DEAD)]}, [DEAD], id="recorded for one tenant"),
        pytest.param({"recorded_times": [recorded("api", local(27), local(28), "idle")]}, [], id="idle"),
        pytest.param({"windows": [Excuse(DEAD[0], DEAD[0] + 660, {})]}, [(DEAD[0] + 660, DEAD[1])], id="some work"),
        pytest.param({"windows": [Excuse(DEAD[0] + 20, DEAD[1] - 20, {})]}, [], id="work that is known to the second"),
        pytest.param({"recorded_times": [recorded("api", local(27), DEAD[0] + 900)]}, [(DEAD[0] + 900, DEAD[1])]),
    ],
)
async def test_only_what_is_unexplained_is_a_gap(record, expected):
    lines = await office_log(DEAD).lines(*OCTOBER, **record)
    gaps = unexplained_gaps(lines.calculator, lines.timeline(WholeService("api")), OCTOBER, BERLIN)
    assert (gaps.likely, len(gaps.longest)) == (expected, len(expected))


async def test_a_silence_of_over_a_week_is_one_gap_until_its_days_are_marked_as_idle():
    log = office_log((local(14), local(26, 10)))
    assert await gaps_in(log) == [(local(13, 18), local(26, 10))]
    holidays = recorded("api", local(14), local(24), "idle")
    assert await gaps_in(log, recorded_times=[holidays]) == [(local(26, 8), local(26, 10))]


@pytest.mark.parametrize(("requests", "gaps"), [(11, 0), (200, 1)])
async def test_a_few_requests_do_not_show_what_is_usual(requests, gaps):
    times = [local(1) + number * 600 for number in range(requests - 1)] + [local(31)]
    assert len(await gaps_in(QuietLog([(at, "elm", True) for at in times]))) == gaps


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
async def test_a_holiday_that_is_marked_as_idle_leaves_no_sliver_in_any_view(seed):
    # With a few requests at night, each view trims the holiday differently.
    at_night = random.Random(seed).choices(range(local(1), local(50)), k=49 * 40)
    in_the_day = (at for at in range(local(1), local(50), 100) if 8 * HOUR <= at % DAY < 16 * HOUR)
    holiday = (local(30), local(31))
    log = QuietLog([(at, "elm", True) for at in (*at_night, *in_the_day) if not holiday[0] <= at < holiday[1]])
    offered = await gaps_in(log)
    assert offered
    for idle in (offered, [holiday]):
        recorded_times = [recorded("api", *span, "idle") for span in idle]
        for log.now in (local(33, 6), local(50)):
            for period in (OCTOBER, (local(26), local(33))):
                assert await gaps_in(log, period, recorded_times=recorded_times) == []


def pause_on(day, minutes=20):
    return local(day, 10), local(day, 10, minutes)


@pytest.mark.parametrize(
    ("others", "minutes", "is_gap"),
    [
        pytest.param([pause_on(13, 10), pause_on(27, 10)], 20, False, id="two of half the length"),
        pytest.param([pause_on(13)], 20, True, id="only one"),
        pytest.param([pause_on(13, 5), pause_on(27, 5)], 20, True, id="too short"),
        pytest.param([pause_on(13, 30), pause_on(27, 30)], 35, True, id="over half an hour"),
        pytest.param([(local(day, 12), local(day, 12, 20)) for day in (13, 27)], 20, True, id="at another time"),
        pytest.param([(local(day, 9, 30), local(day, 10, 30)) for day in (13, 27)], 20, True, id="of an hour"),
    ],
)
@pytest.mark.slow
async def test_a_usual_pause_is_no_gap(others, minutes, is_gap):
    dead = pause_on(21, minutes)
    assert (dead in await gaps_in(office_log(dead, *others, days=range(12, 30), pause=10))) == is_gap


@pytest.mark.slow
@pytest.mark.parametrize(
    "record",
    [
        pytest.param({"windows": [Excuse(*pause_on(13), {})]}, id="planned work"),
        pytest.param({"recorded_times": [recorded("api", *pause_on(13))]}, id="downtime"),
    ],
)
async def test_a_pause_with_a_known_cause_makes_no_other_one_usual(record):
    log = office_log(*map(pause_on, (13, 21, 22)), days=range(12, 30), pause=10)
    assert await gaps_in(log) == []
    assert await gaps_in(log, **record) == [pause_on(21), pause_on(22)]


async def test_a_gap_changes_no_figure():
    assert await office_log(DEAD).downtime(*OCTOBER) == {"api": 0, "api/elm": 0}
