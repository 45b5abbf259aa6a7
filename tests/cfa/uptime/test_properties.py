"""More failures never lower a downtime, an exclusion never raises it, and pages change nothing."""

import random

import pytest

from cfa.uptime.excuses import ExclusionNote, Excuse
from tests.cfa.uptime.logged import downtime, failed, failing_time, good
from tests.cfa.uptime.uptime_support import START, outage

SECONDS = 2_400
REQUESTS = {"acme": 400, "birch": 100, "cedar": 25, "dune": 8}
ROUNDING = 0.002


def some_time(choose):
    start = choose.randrange(SECONDS)
    return start, start + choose.choice([3, 40, 200, 1_200])


def random_lines(choose):
    """Return mostly quiet tenants with background errors, and faults of one or of all."""
    faults = [(range(SECONDS), REQUESTS, choose.choice([0.01, 0.03]))]
    for _ in range(3):
        hit = choose.sample(list(REQUESTS), choose.choice([1, 4]))
        faults.append((range(*some_time(choose)), hit, choose.choice([0.2, 1, 1])))
    lines = []
    for tenant, count in REQUESTS.items():
        for second in choose.choices(range(SECONDS), k=count):
            share = max(share for time, hit, share in faults if second in time and tenant in hit)
            lines += (failed if choose.random() < share else good)(tenant, [second])
    return lines


def lowered(before, after):
    return {name: (before[name], after[name]) for name in before if after[name] < before[name] - ROUNDING}


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 12))])
async def test_each_change_moves_every_figure_only_in_its_own_direction(seed):
    choose = random.Random(seed)
    lines = random_lines(choose)
    known = {"outages": [], "windows": []}
    figures = await downtime(lines)
    assert figures["shop"] > 0
    for _ in range(2):
        tenant = choose.choice(list(REQUESTS))
        lines += failed(tenant, choose.choices(range(*some_time(choose)), k=choose.choice([1, 1, 20])))
        with_failures = await downtime(lines, **known)
        assert not lowered(figures, with_failures)

        known["outages"].append(outage("checks", *some_time(choose)))
        with_outage = await downtime(lines, **known)
        assert not lowered(with_failures, with_outage)

        start, end = some_time(choose)
        scope = choose.choice([{}, {"table": f"shop/{tenant}"}])
        known["windows"].append(
            Excuse(START + start, START + end, scope, note=ExclusionNote(by="ops", reason="a test"))
        )
        figures = await downtime(lines, **known)
        assert not lowered(figures, with_outage)

    pages = [failing_time(*some_time(choose)), failing_time(*some_time(choose), "cedar", incident="i-2")]
    assert await downtime(lines, times=pages, **known) == figures
