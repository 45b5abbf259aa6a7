"""Batches: numbered, in order, resent, bounded, nothing lost without a count."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from canary.reporting.backlog import MAX_BATCH_COST, MemoryStorage, cost
from canary.reporting.counts import FLUSH_THRESHOLD, BatchContent
from canary.reporting.spool import Spool
from canary.schedule.plan import Cell
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Connection, OperationClass, Outcome
from fivenines_core.wire.codec import MAX_BODY_BYTES, MAX_READINGS_PER_BATCH, Batch, encode
from fivenines_core.wire.series import Health
from tests.canary.reporting.spool_samples import CountsBySeries, observation, second, series

CELL = Cell(0, "standard", OperationClass.WRITE, Connection.FRESH)


def spool(**changes: Any) -> Spool:
    return Spool("h", "z", "b", **changes)


def taken(queue: Spool, now: float = 0.0, stream: int = 0) -> Batch:
    """Return the stream's next offer, which must exist."""
    bound = queue.next(now, stream)
    assert bound is not None
    return bound.batch


def test_an_accounts_counts_are_reported_once() -> None:
    """Each flush reports what was added since the previous one, and many open seconds are reported early."""
    tally = CountsBySeries()
    account = tally.new_counter(series())
    account.success(7.2, 0)
    account.success(7.9, 1)
    assert [(r.at, r.counts) for r in tally.flush().readings] == [(7, {Outcome.SUCCESS: 2})]
    account.success(7.95, 1)
    assert [(r.at, r.counts, r.latency[1]) for r in tally.flush().readings] == [(7, {Outcome.SUCCESS: 1}, 1)]
    assert tally.flush() == BatchContent()
    for at in range(FLUSH_THRESHOLD):
        assert not tally.is_full
        account.success(at, 0)
    assert tally.is_full


def test_readings_add_up_and_keep_failures_whole() -> None:
    """A second's successes are counts and a histogram, its failures whole observations."""
    tally = CountsBySeries()
    for milliseconds in (0.5, 1.0, 3.0, 9999.0):
        tally.success(series(), 7.9, milliseconds)
    tally.failure(series(), observation(7.1))
    tally.failure(series(), observation(8.0, Outcome.THROTTLED))
    tally.unobserved(CELL, 7.5, "late", 2)
    first, other = (content := tally.flush()).readings
    assert first.counts == {Outcome.SUCCESS: 4, Outcome.TIMEOUT: 1}
    assert (first.at, len(first.failures), len(first.latency)) == (7, 1, len(LATENCY_BOUNDS_MS) + 1)
    assert (first.latency[0], first.latency[2], first.latency[-1]) == (2, 1, 1)
    assert (other.at, other.counts, other.latency) == (8, {Outcome.THROTTLED: 1}, ())
    assert [(u.at, u.count, u.reason) for u in content.unobserved] == [(7, 2, "late")]
    assert tally.flush() == BatchContent()


def test_a_batch_stays_the_same_until_it_is_acknowledged() -> None:
    """What arrives meanwhile goes into the next number."""
    queue = spool()
    assert queue.next(0.0) is None
    queue.add(second(1), None)
    batch = taken(queue, 5.0)
    queue.add(second(2), None)
    assert taken(queue, 6.0) is batch
    queue.acknowledge()
    following = taken(queue, 7.0)
    assert (batch.sequence, following.sequence) == (1, 2)
    assert following.readings[0].at == 2


def test_health_alone_makes_a_batch() -> None:
    """A host without results still sends its latest health verdict."""
    queue = spool()
    for at in (1.0, 2.0):
        queue.add(BatchContent(), Health(host="h", zone="z", at=at, untrusted=False))
    batch = taken(queue, 3.0)
    assert batch.health is not None
    assert batch.health.at == 2.0
    queue.acknowledge()
    assert queue.idle


@pytest.mark.slow
@given(st.lists(st.sampled_from(["add", "failures", "next", "acknowledge"]), max_size=200))
def test_sequence_numbers_have_no_gaps_and_every_probe_is_reported_once(actions: list[str]) -> None:
    """With a tiny limit and any order of events, sent plus dropped equals added."""
    queue, added, reported, numbers = spool(storage=MemoryStorage(8000)), 0, 0, []

    def acknowledge() -> None:
        nonlocal reported
        bound = queue.next(0.0)
        if bound is not None:
            batch = bound.batch
            numbers.append(batch.sequence)
            reported += sum(sum(r.counts.values()) for r in batch.readings) + sum(u.count for u in batch.unobserved)
            queue.acknowledge()

    for at, action in enumerate(actions):
        if action in ("add", "failures"):
            content = second(at, failures=3 if action == "failures" else 0)
            added += sum(sum(r.counts.values()) for r in content.readings)
            queue.add(content, None)
        elif action == "next":
            queue.next(0.0)
        else:
            acknowledge()
    while len(queue) or not queue.idle:
        acknowledge()
    assert reported == added
    assert numbers == list(range(1, len(numbers) + 1))


@pytest.mark.slow
def test_a_storm_of_failures_is_cut_to_the_limits_of_the_wire() -> None:
    """Ten thousand failures in one second travel in batches that a collector accepts, and none is missing."""
    queue = spool()
    queue.add(second(1, failures=10_000), None)
    arrived = successes = 0
    while (bound := queue.next(0.0)) is not None:
        batch = bound.batch
        assert len(bound.body) < MAX_BODY_BYTES
        assert len(batch.readings) <= MAX_READINGS_PER_BATCH
        arrived += sum(len(reading.failures) for reading in batch.readings)
        successes += sum(reading.counts.get(Outcome.SUCCESS, 0) for reading in batch.readings)
        queue.acknowledge()
    assert (arrived, successes) == (10_000, 1)


def test_the_cost_is_an_upper_estimate() -> None:
    """What is estimated is never smaller than what is encoded."""
    for content in (second(1), second(1, failures=50)):
        queue = spool()
        queue.add(content, None)
        assert len(encode(taken(queue))) <= cost(content) <= MAX_BATCH_COST


def test_a_refused_batch_keeps_its_number_and_counts_what_was_in_it() -> None:
    """A collector that will never take it gets the number with unobserved counts instead."""
    queue = spool()
    queue.add(second(600, failures=2), None)
    queue.next(0.0)
    queue.refuse("refused")
    batch = taken(queue)
    assert (batch.sequence, batch.readings) == (1, ())
    assert [(u.count, u.reason, u.at) for u in batch.unobserved] == [(3, "refused", 600)]
