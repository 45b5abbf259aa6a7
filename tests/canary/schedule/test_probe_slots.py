"""Hanging checks share the open files, and crowd out no healthy check."""

import heapq
import itertools
from collections import Counter

import pytest

from canary.schedule.probe_slots import ProbeSlots, probe_capacity
from fivenines_core.io.file_shortage import OVER_SECONDS, FileShortages
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.series import Unobserved

FILE_LIMIT = 256
HEALTHY_PROBE_SECONDS = 0.02


def play(capacity, checks, *, every, timeout, rounds):
    """Return the finished probes of each check, the skipped ones, and the most files held.

    One check in twenty is healthy, and the others hang until their timeout. They start evenly spread over each round.
    """
    slots = ProbeSlots(capacity)
    ends = []  # a heap of (end time, tie-breaker, slot)
    tie_breaker = itertools.count()
    held = set()
    finished, skipped, peak = Counter(), Counter(), 0
    names = [f"healthy{n}" if n % 20 == 0 else f"hanging{n}" for n in range(checks)]
    for turn, (index, name) in itertools.product(range(rounds), enumerate(names)):
        at = (turn + index / len(names)) * every
        while ends and ends[0][0] <= at:
            end, _, slot = heapq.heappop(ends)
            if slot in held:  # otherwise it was evicted
                finished[slot.check] += 1
            held.discard(slot)
            slots.release(slot, end)
        slot, evicted = slots.acquire(name, files=1, timeout_seconds=timeout, at=at)
        held -= set(evicted)
        if slot is None:
            skipped[name] += 1
            continue
        held.add(slot)
        peak = max(peak, len(held))
        seconds = HEALTHY_PROBE_SECONDS if name.startswith("healthy") else timeout
        heapq.heappush(ends, (at + seconds, next(tie_breaker), slot))
    return {name: finished[name] for name in names}, skipped, peak


@pytest.mark.parametrize(("checks", "every", "timeout"), [(60, 2, 10), (300, 2, 10), (600, 60, 30)])
def test_every_hanging_check_gets_results_and_no_healthy_one_is_skipped(checks, every, timeout):
    capacity = probe_capacity(FILE_LIMIT, pooled_connections=0, host_count=1)
    finished, skipped, peak = play(capacity, checks, every=every, timeout=timeout, rounds=60)
    assert peak <= capacity < FILE_LIMIT - 100  # the rest of the process needs files too
    assert min(finished.values()) >= 3  # every check gets its turn repeatedly
    assert skipped
    assert not [name for name in skipped if name.startswith("healthy")]


def test_nothing_is_skipped_while_there_are_enough_files():
    # Each hanging check has five probes waiting, so they hold about 300 files.
    _, skipped, _ = play(capacity=1000, checks=60, every=2, timeout=10, rounds=20)
    assert not skipped


def batch(*skipped_at):
    rows = tuple(
        Unobserved(
            check="a",
            connection=Connection.FRESH,
            operation=OperationClass.CHECK,
            at=at,
            count=1,
            reason="out_of_files",
        )
        for at in skipped_at
    )
    return Batch(host="far-1", zone="far", boot="b", sequence=1, sent_at=0.0, readings=(), unobserved=rows)


def test_a_collector_reports_a_shortage_until_it_is_over_but_not_an_old_one():
    shortages = FileShortages()
    shortages.record_batch(batch(100), at=1000)  # a probe that was skipped 15 minutes ago
    assert not INTERNAL_PROBLEMS.reports()
    shortages.record_batch(batch(1000), at=1000)
    shortages.record_batch(batch(), at=1010)
    assert [(report.component, report.is_over) for report in INTERNAL_PROBLEMS.reports()] == [("canary far-1", False)]
    shortages.record_batch(batch(), at=1000 + OVER_SECONDS)
    assert INTERNAL_PROBLEMS.reports()[0].is_over


def test_a_collector_keeps_the_report_that_names_the_limit():
    FileShortages().record_skip("far-1", at=5.0, limit=256)
    FileShortages().record_batch(batch(1000), at=1000)
    assert "256" in INTERNAL_PROBLEMS.reports()[0].detail
