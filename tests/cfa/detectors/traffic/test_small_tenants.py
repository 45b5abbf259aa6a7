"""The end of a general failure does not wait for a small tenant that chance has hit harder."""

from collections import Counter

import numpy as np
import pytest

from cfa.detectors.traffic.part import Limits
from cfa.detectors.traffic.sample_counts import SampleCounts
from cfa.detectors.traffic.source import SourceTraffic

PER_SECOND = {"acme": 60, "birch": 35, "cedar": 4, "elm": 1}
LIMITS = Limits(allowed=0.0001, wait_seconds=30, false_pages_per_year=0.05)


def failing_parts_after(seed: int, share: float, elm_afterwards: float) -> set[str]:
    """Return what is taken to fail 40 s after all tenants have failed for two minutes."""
    random = np.random.default_rng(seed)
    source = SourceTraffic()
    for second in range(2, 181, 2):
        for tenant, rate in PER_SECOND.items():
            failing = share if 18 <= second < 142 else 0.0
            if tenant == "elm" and second >= 142:
                failing = elm_afterwards
            bad = int(random.binomial(2 * rate, failing))
            counts = SampleCounts(Counter({tenant: 2 * rate}), +Counter({tenant: bad}), (second - 2.0, float(second)))
            source.add({"host": "web"}, counts)
        if second % 10 == 0:
            source.tick(LIMITS, second)
            for part in source.end_reasons(LIMITS.allowed, second):
                source.parts[part].end_failure()
    return set(source.failures)


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.02, 0.05, 0.1])
def test_all_parts_recover_with_the_whole(share):
    assert [seed for seed in range(15) if failing_parts_after(seed, share, elm_afterwards=0.0)] == []


@pytest.mark.slow
def test_a_small_tenant_that_goes_on_failing_does_not():
    assert all("elm" in failing_parts_after(seed, 0.5, elm_afterwards=0.5) for seed in range(15))
