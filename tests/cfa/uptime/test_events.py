"""Rule 4: an event costs what its worst source says, and events add up."""

import random
from itertools import groupby, pairwise

import pytest

from cfa.uptime.excuses import Excuse
from cfa.uptime.requests.downtime import Downtime
from cfa.uptime.requests.sections import Sections, event_edges_of
from cfa.uptime.requests.worst import worst_source
from fivenines_core.model.spans import Stretch
from fivenines_core.wire.categories import Source
from tests.cfa.uptime.logged import DAY, downtime, steady, timelines
from tests.cfa.uptime.uptime_support import END, START, blip, outage, row, timeline_of

SECONDS = 3_000


def failing(*spans, every=1, source="servers"):
    """Return a request of acme in each second of half an hour. Every so many fail within the spans."""
    return steady("acme", range(1_800), [at for span in spans for at in range(*span, every)], source=source)


@pytest.mark.parametrize(
    ("of_checks", "of_servers", "seconds"),
    [
        pytest.param((10, 40), (80, 120), 70, id="two outages in five minutes"),
        pytest.param((10, 40), (20, 60), 40, id="one outage that is dated differently"),
        pytest.param((260, 310), (290, 340), 50, id="one outage across an interval's edge"),
        pytest.param((10, 40), (40, 80), 40, id="two that touch"),
        pytest.param((0, 570), (30, 600), 570, id="an event of ten minutes"),
        pytest.param((0, 580), (30, 610), 300 + 300 + 10, id="a longer event"),
    ],
)
async def test_checks_and_servers(of_checks, of_servers, seconds):
    found = await downtime(failing(of_servers), outages=[outage("checks", *of_checks)])
    assert found == {"shop": seconds, "acme": seconds}


async def test_separate_outages_of_servers_and_clients_add_up():
    assert (await downtime(failing((10, 40)) + failing((80, 120), source="clients")))["shop"] == 70


async def test_a_long_mild_failure_swallows_no_outage_of_the_checks():
    seconds = await downtime(failing((0, 1_800), every=10), outages=[outage("checks", 700, 760)])
    assert seconds["shop"] == 5 * 30 + 60


async def test_an_exclusion_that_divides_an_event_adds_no_downtime():
    options = {"outages": [outage("checks", 0, 100)], "windows": [Excuse(START + 90, START + 110, scope={})]}
    figures = (await timelines(failing((100, 200)), **options))["shop"].uptime(START, START + DAY, 0.999)
    assert (figures.downtime_seconds, figures.planned_downtime_seconds) == (90, 10)


async def test_an_event_costs_the_same_wherever_a_period_ends():
    lines, outages = failing((290, 350)), [outage("checks", 260, 310)]
    before, after = [await downtime(lines, outages=outages, period=period) for period in ((0, 300), (300, DAY))]
    assert (before, after) == ({"shop": 40, "acme": 40}, {"shop": 20, "acme": 20})


async def test_five_minutes_without_slots_are_compared_as_a_whole():
    rows = [row(0, 270, 30, source=Source.SERVER, resource="shop/acme", check=None)]
    timeline = await timeline_of(rows, [blip(290, 300), outage("checks", 300, 360)])
    assert timeline.uptime(START, END, 0.999).downtime_seconds == 30 + 60


def random_stretches(dice, step):
    """Return stretches whose edges are multiples of ``step``. Only those of checks reach across an interval's edge."""
    edges = {0, SECONDS, *dice.sample(range(0, SECONDS, step), dice.choice([2, 10, 60]))}
    if step > 1:
        edges.update(range(0, SECONDS, 300))
    shares = [0] * dice.choice([1, 8]) + [0.001, 0.04, 0.05, 0.3, 1]
    stretches = [Stretch(start, end, dice.choice(shares)) for start, end in pairwise(sorted(edges))]
    return [each for each in stretches if each.share]


def by_the_manual(sources):
    """Apply the rule second by second."""
    shares = [[0] * SECONDS for _ in sources]
    for own, stretches in zip(shares, sources, strict=True):
        for start, end, share in stretches:
            own[start:end] = [share] * (end - start)

    def worst_in(slots):
        return max(sum(sum(own[slot : slot + 10]) for slot in slots) for own in shares)

    seconds = 0
    for is_event, group in groupby(range(0, SECONDS, 10), lambda slot: round(worst_in([slot]), 6) >= 0.5):
        slots = list(group)
        if is_event and len(slots) <= 60:
            seconds += worst_in(slots)
        else:
            seconds += sum(worst_in(list(piece)) for _, piece in groupby(slots, lambda slot: slot // 300))
    return seconds


def test_random_sources_cost_what_the_manual_says():
    for seed in range(150):
        dice = random.Random(seed)
        sources = [random_stretches(dice, step) for step in (1, 10, 10)[: dice.choice([2, 3])]]
        checks, *requests = [
            Downtime.of_stretches([Stretch(START + start, START + end, share) for start, end, share in stretches])
            for stretches in sources
        ]
        added = worst_source(requests, Sections(event_edges_of([checks, *requests])), checks)
        assert checks.total_seconds + added.total_seconds == pytest.approx(by_the_manual(sources), abs=1e-4), seed
        assert all(added.end[:-1] <= added.start[1:]), seed
