"""A customer's downtime follows their contract. START is 08:00 UTC on a Friday."""

import datetime as dt
import random
from collections import Counter
from dataclasses import replace
from fractions import Fraction
from itertools import groupby

import pytest

from cfa.contracts.counted_time import counted_time
from cfa.reports.model.period import Period
from cfa.uptime.excuses import ExclusionNote
from cfa.uptime.record import WatchedTime
from fivenines_core.model.contracts import Counting, CreditTier, Sla, Threshold
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.part import Part, WholeService, parse_name
from fivenines_core.wire.progress import LostTime
from tests.cfa.contracts.support import HOUR, REQUESTS, figure, work
from tests.cfa.uptime.logged import DAY, failed, good, steady
from tests.cfa.uptime.uptime_support import START, outage

BY_MINUTES = Counting(interval="1m", down_at=Threshold(0.05))


async def uptime(counting, lines, *, name="shop/acme", **options):
    """Return the figures, and check that the proof adds up to them."""
    own = await figure(counting, lines, name=name, **options)
    figures = own.uptime(own.time.start, own.time.end, 0.999)
    assert sum(row.downtime_seconds for row in own.proof(parse_name(name)).rows()) == pytest.approx(
        figures.downtime_seconds, abs=0.001
    )
    assert sum(each.row.downtime_seconds for each in own.outages()) <= figures.downtime_seconds + 0.001
    assert sum(row.downtime_seconds for row in own.exclusions()) == pytest.approx(figures.excluded_downtime_seconds)
    return figures


async def downtime(counting, lines, **options):
    return (await uptime(counting, lines, **options)).downtime_seconds


def down_in(*spans):
    return steady("acme", range(0, 4 * HOUR, 10), [second for span in spans for second in range(*span)])


@pytest.mark.parametrize(("must_exceed", "seconds"), [(False, 60), (True, 0)])
async def test_a_share_exactly_at_the_threshold(must_exceed, seconds):
    counting = Counting(interval="1m", down_at=Threshold(0.05, must_exceed))
    assert await downtime(counting, steady("acme", range(600), down=[61, 75, 119])) == seconds


@pytest.mark.slow
async def test_a_series_across_the_end_of_a_period_counts_in_both():
    counting = replace(BY_MINUTES, min_outage_seconds=600)
    lines = down_in((600, 1140), (HOUR - 420, HOUR + 180))
    assert await downtime(counting, lines, period=(0, HOUR)) == 420
    assert await downtime(counting, lines, period=(HOUR, DAY)) == 180


@pytest.mark.parametrize("counting", [Counting(), BY_MINUTES])
async def test_only_the_hours_count_as_downtime_and_as_length(counting):
    figures = await uptime(replace(counting, hours="fri 09:00-11:00"), down_in((HOUR - 600, HOUR + 360)))
    assert (figures.downtime_seconds, figures.uptime, figures.downtime_allowed_seconds) == (360, 0.95, 7.2)


def test_hours_follow_the_clocks_and_leave_out_holidays():
    month = Period.parse("2026-10", "Europe/Berlin")
    counting = Counting(hours="sun 00:00-06:00", holidays=(dt.date(2026, 10, 4),))
    assert counted_time(counting, month.start, month.end, month.zone).seconds == (6 + 6 + 7) * HOUR


@pytest.mark.parametrize("counting", [Counting(), BY_MINUTES])
async def test_work_beyond_the_allowance_is_no_excuse_and_work_outside_the_hours_uses_none(counting):
    counting = replace(counting, hours="09:00-18:00", max_maintenance_seconds=900)
    windows = [work(0, HOUR + 600), work(2 * HOUR, 2 * HOUR + 1200)]
    figures = await uptime(counting, down_in((2 * HOUR, 2 * HOUR + 1200)), windows=windows)
    assert (figures.downtime_seconds, figures.planned_downtime_seconds) == (900, 300)


@pytest.mark.slow
async def test_excluded_minutes_are_up_and_the_proof_gives_only_the_public_reason():
    windows = [work(600, 720, note=ExclusionNote(by="kim", reason="private", public_reason="load test"))]
    figures = await uptime(BY_MINUTES, down_in((600, 780)), windows=windows)
    assert (figures.downtime_seconds, figures.excluded_downtime_seconds) == (60, 120)
    proof = (await figure(BY_MINUTES, down_in((600, 780)), windows=windows)).proof(Part("shop", "acme"))
    assert proof.excuse == ["Excluded: load test", "Excluded: load test", ""]
    assert (proof.failed_requests, proof.excused_requests) == ([6, 6, 6], [6, 6, 0])


@pytest.mark.parametrize("interval", [None, "1m", "period"])
async def test_a_short_outage_of_the_checks_does_not_count(interval):
    counting = Counting(interval=interval, uptime_from=("checks",), min_outage_seconds=300)
    outages = [outage("checks", 30, 329), outage("checks", 1000, 1300)]
    assert await downtime(counting, down_in((HOUR, 2 * HOUR)), outages=outages) == 300


@pytest.mark.parametrize(("sources", "seconds"), [(None, 120 + 600), (REQUESTS, 0)])
async def test_what_hits_everybody_reaches_an_idle_customer_only_where_checks_count(sources, seconds):
    others = [each for name in "xyz" for each in steady(name, range(0, 2 * HOUR, 10), range(HOUR, HOUR + 600))]
    counting = replace(BY_MINUTES, min_requests=100, uptime_from=sources)
    assert await downtime(counting, good("acme", [5]) + others, outages=[outage("checks", 50, 122)]) == seconds


@pytest.mark.parametrize("counting", [Counting(), BY_MINUTES, Counting(interval="period")])
async def test_a_whole_services_proof_has_neither_counts_nor_work_on_another_tenant(counting):
    lines = down_in((600, 660)) + failed("birch", range(HOUR, HOUR + 60))
    windows = [work(HOUR, HOUR + 60, scope={"table": "shop/birch"})]
    proof = (await figure(counting, lines, name="shop", windows=windows)).proof(WholeService("shop"))
    assert (proof.start, proof.requests, proof.slots, proof.period_requests) == ([START + 600], (), (), None)


async def test_a_quiet_log_gives_a_verdict_unless_it_could_not_be_read():
    watched = WatchedTime(traffic={"shop": [(START, START + 10)]}, logged_until={"shop": START + DAY})
    assert (await uptime(BY_MINUTES, good("acme", [5]), watched=watched)).uptime_verdict == "met"
    watched.unreadable["shop"] = [(START + HOUR, START + 4 * HOUR)]
    watched.lose("shop", "servers", LostTime(START + HOUR, START + 4 * HOUR, "unreadable"))
    assert (await uptime(BY_MINUTES, good("acme", [5]), watched=watched)).uptime_verdict == "not_enough_watched"


@pytest.mark.parametrize(("sample_seconds", "estimated"), [(15, 0), (30, 120)])
async def test_a_sample_of_over_a_quarter_of_the_interval_gives_an_estimate(sample_seconds, estimated):
    figures = await uptime(BY_MINUTES, down_in((600, 720)), settings={"sample_seconds": {"servers": sample_seconds}})
    assert figures.estimated_downtime_seconds == estimated


def test_credits_in_days_and_as_a_multiple_with_a_limit():
    days = Sla(name="", target=0.999, credits=(CreditTier(0.999, days=3), CreditTier(0.99, days=7)))
    assert [days.credit(seconds, 100_000) for seconds in (100, 101, 1001)] == [0, 3, 7]
    multiple = Sla(name="", target=1.0, credits=(CreditTier(1.0, multiple=100),), max_credit=25)
    assert [multiple.credit(seconds, 100_000) for seconds in (0, 1.25, 60, 600)] == [0, 0.13, 6, 25]


def by_hand(counting, lines, counted):
    """Work a contract out from the single requests."""
    if counting.interval == "period":
        inside = [each for each in lines if each.second in counted]
        return len(counted) * Fraction(sum(each.outcome is not Outcome.SUCCESS for each in inside), len(inside))
    size = {"1m": 60, "5m": 300, "1h": HOUR}[counting.interval]
    requests = Counter(each.second // size for each in lines)
    failures = Counter(each.second // size for each in lines if each.outcome is not Outcome.SUCCESS)
    least = max(1, counting.min_requests)
    shares = [Fraction(failures[at], requests[at]) if requests[at] >= least else 0 for at in range(DAY // size)]
    if threshold := counting.down_at:
        limit = Fraction(str(threshold.share))
        are_down = [share > limit or (share == limit and not threshold.must_exceed) for share in shares]
        series = [list(same) for _, same in groupby(are_down)]
        shares = [is_down and len(same) * size >= counting.min_outage_seconds for same in series for is_down in same]
    return size * sum(share for at, share in enumerate(shares) if at * size in counted)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["shop", "shop/acme"])
@pytest.mark.parametrize(
    "counting",
    [
        BY_MINUTES,
        Counting(interval="1m", down_at=Threshold(0.1, must_exceed=True), min_requests=10, min_outage_seconds=180),
        Counting(interval="1m", down_at=Threshold(1.0)),
        Counting(interval="5m"),
        Counting(interval="5m", down_at=Threshold(0.01), min_outage_seconds=600),
        Counting(interval="1h"),
        Counting(interval="period"),
    ],
)
async def test_random_requests_cost_what_they_do_by_hand(counting, name):
    dice = random.Random(f"{counting.interval} {counting.down_at} {name}")
    lines = []
    for tenant in ("acme", "birch"):
        for start in range(0, 5 * HOUR, 430):
            seconds = dice.sample(range(start, start + 430), dice.choice([0, 3, 70, 400]))
            share = dice.choice([0, 0, 0.005, 0.1, 1])
            lines += steady(tenant, seconds, [second for second in seconds if dice.random() < share])
    own = [each for each in lines if name in ("shop", f"shop/{each.tenant}")]
    figures = await uptime(replace(counting, uptime_from=REQUESTS, hours="09:00-12:00"), lines, name=name)
    assert figures.downtime_seconds == pytest.approx(float(by_hand(counting, own, range(HOUR, 4 * HOUR))), abs=0.001)
    assert not figures.uptime_estimated


async def test_a_contract_on_checks_alone_has_a_verdict_for_a_customer_who_sent_nothing():
    assert (await uptime(Counting(uptime_from=("checks",)), good("birch", [5]))).uptime_verdict == "met"


@pytest.mark.parametrize("counting", [Counting(), BY_MINUTES])
async def test_the_proof_does_not_call_a_healthy_customer_idle_during_an_outage_of_the_checks(counting):
    proof = (await figure(counting, down_in(), outages=[outage("checks", 600, 660)])).proof(Part("shop", "acme"))
    assert (proof.requests, proof.failed_requests, proof.checks_seconds) == ([None], [0], [60])


@pytest.mark.parametrize("interval", ["1m", "1h", "period"])
async def test_the_outages_of_checks_keep_their_true_times(interval):
    outages = [outage("checks", 265, 355), outage("checks", 1522, 1702)]
    own = await figure(
        Counting(interval=interval, uptime_from=("checks",)), [], outages=outages, windows=[work(1500, 1550)]
    )
    rows = [(row.began_at - START, row.ended_at - START, row.downtime_seconds) for row, _, _ in own.outages()]
    assert rows == [(265, 355, 90), (1550, 1702, 152)]
    assert await downtime(Counting(interval=interval, uptime_from=("checks",)), []) == 0


async def test_an_exclusion_keeps_its_times_although_it_leaves_too_short_a_series():
    windows = [work(300, 600, note=ExclusionNote(by="kim", reason="agreed"))]
    (row,) = (
        await figure(replace(BY_MINUTES, min_outage_seconds=180), down_in((180, 900)), windows=windows)
    ).exclusions()
    assert (row.began_at - START, row.ended_at - START, row.downtime_seconds) == (300, 600, 420)


@pytest.mark.parametrize("interval", [None, "period"])
async def test_a_restart_does_not_turn_a_long_outage_of_the_checks_into_two_short_ones(interval):
    running = [(START, START + 1200), (START + 1260, START + DAY)]
    counting = Counting(interval=interval, uptime_from=("checks",), min_outage_seconds=300)
    watched = WatchedTime(running, {"shop": running})
    assert await downtime(counting, [], outages=[outage("checks", 1000, 1460)], watched=watched) == 400
