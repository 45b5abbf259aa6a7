"""The latency account of a service, from five-minute counts."""

import asyncio
import json
from copy import replace

import pytest

from cfa.budgets.any_window import burn_rates_of
from cfa.budgets.availability import availability_account
from cfa.budgets.durations import Durations
from cfa.budgets.latency import latency_account, latency_of_period
from cfa.services.duration_reading import read_durations
from cfa.services.reading import read_intervals
from cfa.uptime.calculator import UptimeCalculator, UptimeRecord
from cfa.uptime.excuses import Excuse
from cfa.uptime.record import WatchedTime
from cfa.uptime.terms import TermsHistory
from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import Series
from tests.cfa.uptime.counted_ledger import CountedLedger

DAY = 86_400
NOW = 20_000 * DAY
WEEK = range(NOW - 7 * DAY, NOW, 300)
LAST_HOUR = WEEK[-12:]
COUNTERS = {"scrape": "http://shop.example/metrics", "total": "t_count", "bad": 'code=~"5.."', "duration": "t"}


def config_of(**settings):
    service = {"url": "http://shop.example/health", "slow": "300 ms", "window": "7d", "counters": COUNTERS}
    return parse(json.dumps({"services": {"shop": service | settings}}), "shop.yaml").cfa


def rows(source, starts, fast, slow=0, *, resource="shop/requests", zone="az1", is_timed=True):
    if source is Source.CANARY:
        resource = "shop"
    series = Series(source=source, host="a", zone=zone, operation=OperationClass.CHECK, resource=resource)
    latency = (fast, *[0] * (BUCKETS - 2), slow) if is_timed else ()
    counts = {Outcome.SUCCESS: fast + slow}
    return [IntervalRow(series=series, start=start, version=1, counts=counts, latency=latency) for start in starts]


def read(all_rows, *, windows=(), inventory=None, uncounted=()):
    inventory = inventory or config_of().inventory
    week = [(WEEK.start, NOW)]
    watched = WatchedTime(running=week, services={"shop": week}, traffic={"shop": week}, receiving=week)
    watched.uncounted_probes["shop"] = list(uncounted)
    calculator = UptimeCalculator(inventory, UptimeRecord(watched=watched, windows=windows), NOW)
    ledger = CountedLedger(rows=all_rows)
    durations = Durations()
    asyncio.run(read_intervals(calculator, ledger, WEEK.start, NOW))
    asyncio.run(read_durations(durations, calculator, ledger, WEEK.start, NOW))
    return calculator, durations, inventory.services["shop"]


def account_of(all_rows, **options):
    return latency_account(*read(all_rows, **options))


def test_without_real_requests_the_probes_count():
    probes = rows(Source.CANARY, WEEK[:-12], 100) + rows(Source.CANARY, LAST_HOUR, 90, 10)
    account = account_of(probes + rows(Source.SERVER, WEEK, 100))
    assert (account.unit, account.source, account.spent, account.allowed) == ("probes", "checks", 120, 2016)
    assert (account.burn_rates["1h"], account.burn_rates["2h"]) == (10, 5)
    assert account.gone_at == pytest.approx(NOW + (2016 - 120) / 120 * 3600)


def test_our_probes_do_not_hide_that_every_real_request_is_slow():
    account = account_of(rows(Source.CANARY, WEEK, 150) + rows(Source.SERVER, WEEK, 150, 2))
    assert (account.source, account.attainment, account.verdict) == ("servers", 0, "missed")


def test_probes_that_servers_count_an_interval_later_are_no_real_requests():
    servers = rows(Source.SERVER, WEEK[0::2], 148) + rows(Source.SERVER, WEEK[1::2], 152)
    assert account_of(rows(Source.CANARY, WEEK, 150) + servers).source == "checks"


def test_a_quiet_histogram_that_leaves_out_the_probes_keeps_all_its_requests():
    account = account_of(rows(Source.CANARY, WEEK, 150) + rows(Source.SERVER, WEEK, 49, 1))
    assert account.attainment == 0.98


def test_the_worse_of_servers_and_clients_counts():
    account = account_of(rows(Source.SERVER, WEEK, 1000, 1) + rows(Source.CUSTOMER, WEEK, 995, 5))
    assert (account.source, account.remaining) == ("clients", 0.5)


def test_a_quiet_service_is_allowed_twenty_slow_requests():
    account = account_of(rows(Source.SERVER, WEEK[-5:], 1, 1))
    assert (account.allowed, account.remaining, account.counted_since) == (20, 0.75, WEEK[-5])


def test_a_spent_budget_is_back_when_enough_has_left_the_window():
    bad_day = WEEK[288:576]
    account = account_of(rows(Source.SERVER, WEEK, 90) + rows(Source.SERVER, bad_day, 0, 10, zone="az2"))
    assert (account.spent, account.allowed, account.gone_at) == (2880, 1843.2, None)
    assert account.back_at == NOW + DAY + 104 * 300  # 104 of its intervals must go, to leave under 1,843


@pytest.mark.parametrize(
    ("scope", "spent"),
    [({}, 0), ({"zone": "az1"}, 24), ({"table": "shop/acme"}, 24), ({"vantage": "canary"}, 36), ({"service": "x"}, 36)],
)
def test_planned_work_takes_out_what_it_covers(scope, spent):
    acme = rows(Source.SERVER, LAST_HOUR, 10, 1, resource="shop/acme")
    birch = rows(Source.SERVER, LAST_HOUR, 10, 2, resource="shop/birch", zone="az2")
    assert (
        account_of(
            acme + birch + rows(Source.SERVER, WEEK[:1], 50), windows=[Excuse(NOW - 3590, NOW - 10, scope)]
        ).spent
        == spent
    )


def test_a_week_without_durations_for_a_day_has_no_verdict():
    timed = rows(Source.SERVER, [*WEEK[:288], *WEEK[576:]], 100)
    whole = account_of(timed + rows(Source.SERVER, WEEK[288:576], 100))
    with_hole = account_of(timed + rows(Source.SERVER, WEEK[288:576], 100, is_timed=False))
    assert (whole.verdict, with_hole.verdict) == ("met", "not_enough_watched")


def test_an_account_whose_durations_have_ceased_is_not_measured():
    ceased = rows(Source.SERVER, WEEK[:-24], 100) + rows(Source.SERVER, WEEK[-24:], 100, is_timed=False)
    assert account_of(rows(Source.SERVER, WEEK[:-24], 100)).is_measured  # it has only been quiet
    assert not account_of(ceased).is_measured
    assert "1h" not in account_of(ceased).burn_rates


def test_a_new_limit_starts_anew_and_leaves_the_past_its_own():
    recorded = []
    for at, slow in ((0, "300 ms"), (NOW - 2 * DAY, "400 ms"), (NOW - DAY, {"limit": "400 ms", "objective": "95 %"})):
        config = config_of(slow=slow)
        recorded += TermsHistory(recorded, config.inventory.renames).changes(config, at)
    history = TermsHistory(recorded, config.inventory.renames)
    counted = rows(Source.SERVER, WEEK, 99, 1)
    account = account_of(counted, inventory=history.dated(config.inventory, NOW))
    assert (account.counted_since, account.spent, account.objective) == (NOW - 2 * DAY, 576, 0.95)

    day = (NOW - 4 * DAY, NOW - 3 * DAY)
    past = latency_of_period(*read(counted, inventory=history.inventory_during(config.inventory, *day)), day)
    assert (past.limit_ms, past.objective, past.spent) == (300, 0.99, 288)


def test_without_any_duration_everything_is_unknown():
    account = account_of(rows(Source.SERVER, WEEK, 100, is_timed=False))
    assert account == replace(account, spent=None, remaining=None, attainment=None, burn_rates={}, is_measured=False)


def test_probes_that_are_slow_only_for_a_distant_canary_erase_no_slow_request():
    account = account_of(rows(Source.CANARY, WEEK, 100, 50) + rows(Source.SERVER, WEEK, 150 + 98, 2))
    assert account.attainment == 0.98


def test_probes_that_are_slow_at_the_server_too_are_no_slow_requests():
    servers = rows(Source.SERVER, WEEK[:-12], 150 + 10) + rows(Source.SERVER, LAST_HOUR, 0, 150 + 10)
    probes = rows(Source.CANARY, WEEK[:-12], 150) + rows(Source.CANARY, LAST_HOUR, 0, 150)
    account = account_of(servers + probes)
    assert (account.spent, account.successes) == (120, 10 * len(WEEK))


def test_a_steady_histogram_without_the_probed_route_keeps_all_its_requests():
    all_rows = rows(Source.SERVER, WEEK, 320, 80) + rows(Source.CANARY, WEEK, 300)
    assert account_of(all_rows, uncounted=[(WEEK.start, NOW)]).attainment == 0.8


def test_passing_checks_give_no_burn_rate_while_the_requests_are_not_read():
    calculator, durations, service = read(rows(Source.SERVER, WEEK, 100))

    def rates():
        timeline = calculator.timeline("shop")
        uptime = timeline.uptime(WEEK.start, NOW, service.objective)
        account = availability_account(calculator, timeline, service.objective, uptime)
        return account.burn_rates.get("5m"), burn_rates_of(calculator, durations, service, [300])["availability"][300]

    assert rates() == (0, 0)
    calculator.shares.read_at = NOW - 200
    assert rates() == (None, None)


def test_quiet_nights_show_that_a_histogram_leaves_out_the_probes():
    nights = [start for start in WEEK if start % DAY < 3 * 3600]
    days = sorted(set(WEEK) - set(nights))
    servers = rows(Source.SERVER, nights, 98, 2) + rows(Source.SERVER, days, 196, 4)
    assert account_of(rows(Source.CANARY, WEEK, 150) + servers).attainment == 0.98


def test_a_week_of_planned_work_has_no_verdict():
    account = account_of(rows(Source.CANARY, WEEK, 100), windows=[Excuse(WEEK.start, NOW, {})])
    assert (account.attainment, account.verdict) == (None, "not_enough_watched")
