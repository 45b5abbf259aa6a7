"""The sums of a log, and where it begins."""

from collections import Counter

import numpy as np
import pytest

from collector.logs import interval_sums
from collector.logs.interval_sums import IntervalSums
from collector.logs.judging import Requests
from collector.logs.verdicts import Verdict

DAY = 86_400
START = 20_000 * DAY
UNNAMED, ACME = 0, 1
WEEK = range(START + 17, START + 7 * DAY, 60)


def rows(times, part=ACME, verdict=Verdict.GOOD):
    return [(at, verdict, part) for at in times]


def sums_of(*blocks):
    sums = IntervalSums()
    for block in blocks:
        times, verdicts, parts = np.array(block).T
        sums.add(Requests(times.astype(float), verdicts, parts, np.zeros_like(parts), np.zeros(len(parts))))
    return sums


def test_sums_and_slots_do_not_depend_on_order_or_batches(monkeypatch):
    monkeypatch.setattr(interval_sums, "PENDING_REQUESTS", 700)
    monkeypatch.setattr(interval_sums, "SLOTS_AT_ONCE", 900)
    requests = np.random.default_rng(0).integers([START - 9_000, 0, 0], [START + 9_000, 2, 3], (5_000, 3))
    sums = sums_of(*np.split(requests, 10), rows([START], verdict=Verdict.EXCLUDED))
    inside = [row for row in requests.tolist() if START - 6_000 <= row[0] < START + 6_000]

    found = sums.between(START - 6_299.5, START + 6_000)
    counts = Counter((at // 300 * 300, part, failed) for at, failed, part in inside)
    expected = {(at, part, counts[at, part, 0], counts[at, part, 1]) for at, part, _ in counts}
    assert list(zip(*found, strict=True)) == sorted(expected)

    batches = list(sums.slots_of(found.start))
    assert sum(len(set(batch.start)) for batch in batches) == 40
    slots = Counter()
    for start, part, column, count in np.concatenate(batches, axis=1).T.tolist():
        slots[start, part, column] += count
    assert slots == Counter((at // 300 * 300, part, 30 * failed + at % 300 // 10) for at, failed, part in inside)


STRAYS = {
    "1970": rows([41]),
    "a failing boot": rows(range(41, 1_000, 240), verdict=Verdict.FAILED),
    "two days before": rows([START - 2 * DAY]),
    "several dates": rows([41, START - 400 * DAY, START - 20 * DAY]),
    "without a part": rows([41], UNNAMED),
}


@pytest.mark.parametrize("strays", STRAYS)
@pytest.mark.parametrize("unnamed", [UNNAMED, None])
def test_strays_stretch_nothing(strays, unnamed):
    sums = sums_of(rows(WEEK) + STRAYS[strays])
    assert sums.begin_with_named_parts(unnamed) == 0
    assert sums.first_at == WEEK[0]
    assert sums.with_lines() == [(WEEK[0], WEEK[-1] + 1)]


@pytest.mark.parametrize("stray_at", [41, START - 3 * DAY, START + DAY])
def test_a_stray_with_a_part_does_not_make_the_time_without_parts_count(stray_at):
    sums = sums_of(rows(WEEK[:-1_440], UNNAMED), rows([*WEEK[-1_440:], stray_at]))
    assert sums.begin_with_named_parts(UNNAMED) == 6 * DAY - 17
    assert sums.with_lines() == [(START + 6 * DAY, WEEK[-1] + 1)]


@pytest.mark.parametrize(
    "requests",
    [
        rows([START - 3 * DAY] * 5, verdict=Verdict.FAILED) + rows(WEEK),
        rows([START - 23 * DAY] * 5, verdict=Verdict.FAILED) + rows(WEEK),
        rows(range(START - 3 * DAY, START - 3 * DAY + 3_600, 600)) + rows(WEEK),
        rows(range(START, START + 365 * DAY, 7 * DAY)),
        rows([START, START + 1, START + 900 * DAY]),
        rows(WEEK, UNNAMED),
    ],
    ids=[
        "outage, then dead",
        "outage, then no lines for weeks",
        "hour before a weekend",
        "once a week",
        "late stray",
        "no part at all",
    ],
)
def test_a_real_beginning_is_kept(requests):
    sums = sums_of(requests)
    sums.begin_with_named_parts(UNNAMED)
    assert sums.first_at == requests[0][0]
