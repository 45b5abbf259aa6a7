"""Which parts are counted by name, when strangers invent more than there are places."""

import gc
import sys

import pytest

from collector.logs.part_places import IDLE_SECONDS, VISITOR_IDLE_SECONDS
from tests.collector.logs.stored_log import BEGIN, Pushed, lines, once


def test_the_busiest_newcomer_gets_the_last_place_and_a_published_part_needs_none():
    log = Pushed(parts_max=1, published=["shown"])
    (reading,) = log.serve("a b b shown", 0).submission.by_part
    assert log.good == once("other b b shown")
    assert reading.has_overflowed


@pytest.mark.parametrize(("again_at", "kept_seconds"), [(5, VISITOR_IDLE_SECONDS), (120, IDLE_SECONDS)])
def test_a_part_keeps_its_place_for_an_hour_after_one_visit_and_otherwise_for_days(again_at, kept_seconds):
    log = Pushed(parts_max=1)
    log.serve("a", 0)
    log.serve("a", again_at)
    log.serve("early", kept_seconds - 200)
    log.restart()
    log.serve("early", kept_seconds - 100)
    log.serve("late", kept_seconds + 200)
    assert log.good == once("a a other other late")


def test_places_are_given_anew_when_parts_get_other_names():
    log = Pushed(parts_max=1)
    log.serve("a.test", 0)
    log.restart(part_pattern=r"(\w+)\.test")
    log.serve("a.test", 5)
    assert log.good == once("a.test a")


@pytest.mark.slow
@pytest.mark.parametrize("hosts", [2_000, pytest.param(1_000_000, marks=pytest.mark.proof(part="logs"))])
def test_invented_hosts_cost_bounded_memory_and_push_out_no_active_tenant(hosts):
    rounds = 20
    tenants = " ".join(f"tenant{number}" for number in range(20))
    log = Pushed(parts_max=50)
    log.serve(tenants, 0)
    objects = []
    for turn in range(rounds):
        if turn in (1, rounds - 1):
            log.restart()
        second = 1_800 * (turn + 1)
        rest = lines("x", BEGIN + second)
        log.push("".join(f"h{turn}.{number}{rest}" for number in range(hosts // rounds)), BEGIN + second)
        log.serve(tenants, second + 5, status=503)
        if turn in (2, rounds - 2):
            gc.collect()
            objects.append(sys.getallocatedblocks())
    assert log.failed == dict.fromkeys(tenants.split(), rounds)
    assert log.good.total() == hosts + 20
    assert objects[1] - objects[0] < 20_000
    assert sum(map(len, log.bookmarks.values())) < 3_000
