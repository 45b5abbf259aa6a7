"""A small share of ``make bench NAME=false-pages``: series at exactly their objective page nobody."""

import numpy as np
import pytest

from benchmarks.counted_year import Stack
from benchmarks.false_pages import AGAIN, Fleet, upper_bound
from benchmarks.probe_streams import Chain
from benchmarks.traffic_year import Service
from cfa.config.policy import SECONDS_PER_YEAR


@pytest.mark.parametrize("again", [1e-4, AGAIN])
def test_bursts_do_not_change_the_share_of_failures(again: float) -> None:
    rng, chain = np.random.default_rng(1), Chain(share=1e-4, again=again)
    gaps = chain.gaps(rng, (200_000,))
    assert len(gaps) / (gaps.sum() + len(gaps)) == pytest.approx(1e-4, rel=0.02)


@pytest.mark.slow
def test_the_confidence_bound_is_exact() -> None:
    """No event in three years: with 95 % confidence fewer than one a year."""
    assert upper_bound(0) / 3 == pytest.approx(0.9986, abs=1e-4)
    assert upper_bound(1) == pytest.approx(4.744, abs=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize("kind", [Stack, Service])
def test_the_simulated_counters_can_page(kind: type[Stack]) -> None:
    """A week with a failover of each table pages nobody.

    With a one-minute outage of one table's writes, it pages once.
    """
    stack = kind(np.random.default_rng(1), weeks=1)
    stack.live()
    assert stack.pages == 0
    every = np.stack([stack.tick, stack.row, stack.bad])
    every = np.concatenate([every, [range(30_000, 30_006), [1] * 6, [40] * 6]], axis=1)
    stack.tick, stack.row, stack.bad = every[:, np.argsort(every[0], kind="stable")]
    stack.live()
    assert stack.pages == 1


@pytest.mark.proof(part="alerts")
@pytest.mark.parametrize("again", [1e-4, AGAIN])
def test_a_tenth_of_a_year_pages_nobody(again: float) -> None:
    """10,000 series for five weeks, independent and in bursts: no ticket, and fewer crossings of lower thresholds than promised."""
    fleet = Fleet(1e-4, Chain(share=1e-4, again=again), np.random.default_rng(4))
    fleet.run(SECONDS_PER_YEAR / 10)
    assert fleet.failures == pytest.approx(3.16e6, rel=0.01)
    assert (fleet.tickets, fleet.pages) == (0, 0)
    assert fleet.crossings[-1] <= 50
