"""A gap is dated by a log's lines, or else by the requests that its edge intervals lack."""

import asyncio
import random

import numpy as np
import pytest

from cfa.uptime.gap_edges import Gaps, with_edges
from cfa.uptime.gaps import Traffic
from cfa.uptime.ledger.activity import Activity
from tests.cfa.excluding.logged_month import LoggedMonth, starting_month
from tests.cfa.uptime.quiet_weeks import DAY, HOUR
from tests.collector.logs.stored_log import append, lines

EMPTY = (1_200, 1_800)


def dated(requests, with_lines=(), left_out=()):
    return with_edges(EMPTY, Traffic(0, np.array(requests), np.ones(len(requests), bool)), with_lines, left_out)


@pytest.mark.parametrize("usual", [10, 1_000, 5_000_000])
def test_without_lines_the_edges_follow_from_the_lacking_requests(usual):
    activity = Activity()
    activity.add(np.arange(0, 3_000, 300), usual * np.array([1, 1, 1, 0.4, 0, 0, 0.9, 1, 1, 1]))
    gaps = dated(activity.between(0, 3_000))
    assert gaps.likely[0] == pytest.approx((1_020, 1_830), abs=1)
    assert gaps.longest == [(900, 2_100)]


def test_with_lines_it_lasts_from_when_a_request_was_due_until_one_arrived():
    gaps = dated([30, 30, 30, 30, 0, 0, 30, 30], with_lines=[(0, 1_001), (1_900, 2_400)])
    assert gaps == Gaps(likely=[(1_010, 1_900)], longest=[(1_001, 1_900)])


def test_a_record_of_whole_intervals_shows_no_edge():
    requests = [30, 30, 30, 10, 0, 0, 10, 30]
    assert dated(requests, with_lines=[(0, 1_200), (1_800, 2_400)]) == dated(requests)


def test_an_edge_in_idle_time_is_not_moved():
    assert dated([30, 30, 0, 0, 0, 0]) == Gaps([EMPTY], [EMPTY])


@pytest.mark.parametrize("known", [{"with_lines": [(0, 1_100), (1_500, 1_501)]}, {"left_out": [(1_500, 1_800)]}])
def test_left_out_requests_are_noted(known):
    assert dated([30, 30, 30, 30, 0, 0, 30], **known) == Gaps([EMPTY], [(900, 2_100)], [EMPTY])


def test_the_gaps_of_several_services_are_united():
    one = Gaps([(100, 700)], [(0, 900)])
    other = Gaps([(600, 1_300)], [(600, 1_500)], [(600, 1_300)])
    assert Gaps.united([one, other, Gaps()]) == Gaps([(100, 1_300)], [(0, 1_500)], [(600, 1_300)], [])
    assert Gaps.united([]) == Gaps()


@pytest.mark.slow
async def test_a_dead_proxy_is_dated_for_each_service_of_its_log(tmp_path, monkeypatch):
    per_hour = {"api": 600, "web": 400, "shop": 300, "admin": 240}
    dice = random.Random(1)

    def dead(site):
        return site.failed_at + 1_020, site.failed_at + 1_020 + 3_300

    def write_log(site, path):
        """Write two hours of each day until now. While the proxy is dead, a firewall still refuses admin's callers."""
        start, end = dead(site)
        # If the log ended with the outage's day, the silence since then would be a gap too, once it exceeds a week.
        later_days = range(1, int(site.now() - site.failed_at) // DAY + 1)
        requests = [
            (site.failed_at + days * DAY + dice.randrange(2 * HOUR), name)
            for days in (0, -1, -2, *later_days)
            for name, count in per_hour.items()
            for _ in range(2 * count)
        ]
        logged = [lines(name, at) for at, name in sorted(requests) if at < site.now() and not start <= at < end]
        append(path, "".join([*logged, lines("admin", start + 1_000, status=403)]))

    configure = LoggedMonth.configure

    def with_four_services(site, **_):
        log = {"log": str(tmp_path / "access.log"), "past": "33d"}
        services = {name: {"clients": log | {"total": f'host="{name}"'}} for name in per_hour}
        configure(site, services=services, customers={})

    monkeypatch.setattr(LoggedMonth, "configure", with_four_services)
    monkeypatch.setattr(LoggedMonth, "write_log", write_log)
    async with starting_month(tmp_path) as site, asyncio.timeout(120):
        for name in per_hour:
            expected = [pytest.approx(dead(site), abs=180 if name == "admin" else 45)]
            # The engine may learn of the lines' times only after the ledger has their counts.
            while (found := await site.outages(name))["gaps"] != expected or (
                found["left_out_gaps"] != (expected if name == "admin" else [])
            ):
                await asyncio.sleep(1)
