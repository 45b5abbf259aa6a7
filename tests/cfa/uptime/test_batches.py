"""Tenants that are computed together get the figures that each would get alone."""

import random

import pytest

from cfa.uptime.excuses import ExclusionNote, Excuse
from cfa.uptime.part_calculator import BATCH_PARTS
from cfa.uptime.record import WatchedTime
from tests.cfa.uptime.logged import ALL_DAY, DAY, calculators, failed, failing_time, good
from tests.cfa.uptime.uptime_support import START, outage

TENANTS = [f"t{number}" for number in range(BATCH_PARTS + 3)]


def some_time(choose):
    """Many begin or end with the day, where one tenant's time is next to another's."""
    seconds = choose.choice([40, 600, 9_000])
    start = choose.choice([0, DAY - seconds, choose.randrange(DAY - seconds)])
    return start, start + seconds


def random_day(choose):
    """Return quiet tenants with background errors and outages, and everything else that bears on their downtime."""
    of_everybody = range(*some_time(choose))
    lines = []
    times = []
    for tenant in TENANTS:
        own = range(*some_time(choose))
        seconds = choose.choices(range(DAY), k=choose.choice([3, 60])) + choose.choices(own, k=choose.choice([1, 12]))
        for second in seconds:
            is_failed = second in own or second in of_everybody or choose.random() < 0.02
            source = choose.choice(["servers", "servers", "clients"])
            lines += (failed if is_failed else good)(tenant, [second], source=source)
        if choose.random() < 0.3:
            times.append(failing_time(own.start, own.stop, tenant, id=tenant))

    windows = []
    for note in (None, ExclusionNote(by="ops", reason="a test")):
        for scope in choose.sample([{}, {"table": f"shop/{choose.choice(TENANTS)}"}], choose.randrange(3)):
            start, end = some_time(choose)
            windows.append(Excuse(START + start, START + end, scope, note=note))
    gap = START + choose.randrange(DAY - 1_000)
    counted = [(START, gap), (gap + 1_000, START + DAY)]
    return lines, {
        "times": times,
        "windows": windows,
        "outages": [outage("checks", *some_time(choose))],
        "watched": WatchedTime(ALL_DAY, {"shop": ALL_DAY}, {"shop": counted}),
        "settings": {"part_labels": {"servers": "tenant", "clients": "tenant"}},
    }


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
async def test_a_batch_changes_no_figure(seed):
    lines, known = random_day(random.Random(seed))
    _, together = await calculators(lines, **known)
    _, alone = await calculators(lines, **known)
    expected = [alone.uptime(tenant) for tenant in sorted(TENANTS)]
    assert len({line.downtime_seconds for line in expected}) > 5
    assert list(together.uptimes()) == expected
