"""The time and evidence needed to resolve an incident after its fault ends, in virtual time."""

import random
from statistics import median

import pytest

from canary.config import CanaryConfig
from canary.dynamodb.extra_probes import CloseWatch
from canary.schedule.plan import Cell
from cfa.dynamodb.probes.recovery import clear_reason, successes_needed
from cfa.statistics.objective import failure_ratio_upper_bound
from fivenines_core.wire.categories import Connection, OperationClass

RUNS = 400
BATCH_SECONDS = 1.0
"""Successes are told in batches of a second."""


def seconds_to_resolve(share: float, rate: float, rng: random.Random, rate_multiplier: float = 1.0) -> float:
    """Return the time from the end of a ten-minute fault to its resolution.

    ``rate`` is the attempts a second in its scope, and ``rate_multiplier`` is their multiple of the planned rate.
    """
    since_last = next(k for k in range(1, 10**6) if rng.random() < share) / rate  # the last failure, before the end
    successes, after = round(since_last * rate), 0.0
    while True:
        reason = clear_reason(
            quiet=since_last + after - BATCH_SECONDS,
            successes=round(successes + max(0.0, after - BATCH_SECONDS) * rate),
            failure_ratio=share,
            returns=0,
            recent_attempts=round(rate),
            region_healthy=True,
            rate_multiplier=rate_multiplier,
        )
        if reason is not None:
            return after
        after += 0.5


@pytest.mark.parametrize(
    ("share", "rate", "most"),
    [
        (1.0, 3, 20.0),  # one cell, asked once a second by three zones
        (0.1, 3, 50.0),
        (0.1, 18, 12.0),  # an endpoint: eighteen cells
        (0.01, 18, 30.0),
        (0.01, 8, 60.0),
    ],
)
def test_an_incident_resolves_within_a_minute(share: float, rate: int, most: float) -> None:
    """The fault is 100 % or 10 % in one cell, or 1 % in a scope that is probed eight times a second."""
    rng = random.Random(1)
    times = [seconds_to_resolve(share, rate, rng) for _ in range(RUNS)]
    assert max(times) <= most <= 60.0


def extra_probes_per_second(hosts: int) -> float:
    """Return the extra probes a second that canaries add in a cell that has failed."""
    watch = CloseWatch(CanaryConfig().close_probes_per_second)
    cell = Cell(0, "standard", OperationClass.WRITE, Connection.FRESH)
    watch.failed(cell, None, 0.0)
    return hosts * sum(len(watch.due(step / 10)) for step in range(600)) / 60


def test_one_percent_in_a_single_cell_resolves_within_a_minute() -> None:
    """A suspect cell is probed more often, within the canaries' default budget, which gives the evidence."""
    rng = random.Random(1)
    rate = 3 + extra_probes_per_second(hosts=3)
    times = [seconds_to_resolve(0.01, rate, rng, rate_multiplier=rate / 3) for _ in range(RUNS)]
    assert max(times) <= 60.0


def test_extra_probes_do_not_make_false_resolutions_more_frequent() -> None:
    """Five times the attempts give five times the gaps between failures, so each must resolve a fifth as often."""
    for share in (0.1, 0.01):
        slow = (1 - share) ** successes_needed(share)
        assert 5 * (1 - share) ** successes_needed(share, rate_multiplier=5.0) <= slow


@pytest.mark.slow
def test_one_percent_in_a_single_cell_resolves_later_without_extra_probes() -> None:
    """At three attempts a second, a continuing fault of 1 % shows no failure in one minute out of six."""
    rng = random.Random(1)
    times = [seconds_to_resolve(0.01, 3, rng) for _ in range(RUNS)]
    assert 60 < median(times) <= 155
    assert 0.99**180 > 0.15
    assert successes_needed(0.01) / 60 == pytest.approx(7.7, abs=0.1)


@pytest.mark.parametrize("share", [1.0, 0.1, 0.03, 0.01])
def test_a_continuing_fault_is_rarely_resolved(share: float) -> None:
    """At most one gap between failures in a hundred is long enough, and the upper bound agrees."""
    needed = successes_needed(share)
    assert (1 - min(share, 0.999)) ** needed <= 0.01
    assert failure_ratio_upper_bound(round(needed)) <= share
