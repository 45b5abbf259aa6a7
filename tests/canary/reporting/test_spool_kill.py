"""After kill -9 of a canary, each result is reported once or falls in a reported gap."""

import asyncio
import random
import sys
from collections import Counter
from pathlib import Path

import pytest

from canary.reporting.absence import missed_probes
from canary.schedule.plan import hosts
from tests.canary.reporting.spool_child import config_of
from tests.canary.world import FakeCollector, collector_server

ROOT = Path(__file__).resolve().parents[3]


@pytest.mark.proof(part="kills", ci=True)
@pytest.mark.end_to_end
async def test_a_killed_canary_loses_only_what_it_reports_as_a_gap_after_its_restart(tmp_path: Path) -> None:
    """In seven runs the collector loses responses, is busy or is down. Nothing is counted twice."""
    rng = random.Random(4)
    async with collector_server() as collector:
        for _ in range(6):
            collector.lose_answers = rng.choice((0, 0, 2))
            collector.statuses = rng.choice(([], [], [503] * 30))
            await run_until_killed(tmp_path, collector, seconds=rng.uniform(0.7, 2.2))
        collector.lose_answers, collector.statuses = 0, []
        seen, _ = record(tmp_path)
        await run_until_killed(tmp_path, collector, seconds=4.0)
        reported = Counter({r.at: 0 for r in collector.readings()})
        for reading in collector.readings():
            reported[reading.at] += sum(reading.counts.values())
        _, gaps = record(tmp_path)
    assert sum(seen.values()) > 1000
    assert {at: reported[at] - n for at, n in seen.items() if reported[at] > n and at < max(seen)} == {}, (
        "counted twice"
    )
    missing = [at for at, n in seen.items() if reported[at] < n]
    assert [at for at in missing if not any(int(since) <= at <= until for since, until in gaps)] == []
    down = sum(u.count for b in collector.batches for u in b.unobserved if u.reason == "canary_down")
    assert down > 0
    assert {u.reason for b in collector.batches for u in b.unobserved} == {"canary_down"}


async def run_until_killed(folder: Path, collector: FakeCollector, *, seconds: float) -> None:
    """Run the canary, and kill it after so many seconds."""
    runs = len(record(folder)[1])
    child = await asyncio.create_subprocess_exec(
        sys.executable, "-m", "tests.canary.reporting.spool_child", str(folder), collector.url, cwd=ROOT
    )
    try:
        async with asyncio.timeout(30):
            while len(record(folder)[1]) == runs:
                await asyncio.sleep(0.02)
        await asyncio.sleep(seconds)
        assert child.returncode is None
    finally:
        child.kill()
        await child.wait()


def record(folder: Path) -> tuple[Counter[int], list[tuple[float, float]]]:
    """Return what was observed in each second, and the start and end of each reported gap."""
    seen, gaps = Counter[int](), []
    path = folder / "record"
    for line in path.read_text().splitlines() if path.exists() else ():
        word, first, second = line.split()
        if word == "seen":
            seen[int(first)] += int(second)
        else:
            gaps.append((float(first), float(second)))
    return seen, gaps


def test_missed_probes_are_counted_from_the_schedule(tmp_path: Path) -> None:
    """An hour's absence gives each cell's planned probes in five-minute intervals. A moment's gives none or one."""
    config = config_of(tmp_path, "http://a")
    (host,) = hosts(config)
    rows = missed_probes(config, host, 1, since=1_000_200.0, until=1_003_800.0)
    by_cell: Counter[tuple[str, str]] = Counter()
    for row in rows:
        assert (row.at % 300, row.reason) == (0, "canary_down")
        by_cell[row.operation, row.connection] += row.count
    assert by_cell["write", "fresh"] == by_cell["strong_read", "pooled"] == 1800
    assert by_cell["query", "fresh"] == 180
    whole = missed_probes(config, host, 1, since=1_000_000.3, until=1_000_777.7)
    parts = [*missed_probes(config, host, 1, since=1_000_000.3, until=1_000_400.1)]
    parts += missed_probes(config, host, 1, since=1_000_400.1, until=1_000_777.7)
    assert sum(row.count for row in whole) == sum(row.count for row in parts)


@pytest.mark.slow
def test_a_gap_is_cut_to_what_the_ledger_accepts(tmp_path: Path) -> None:
    """A host that was off for a month reports six days."""
    config = config_of(tmp_path, "http://a")
    (host,) = hosts(config)
    rows = missed_probes(config, host, 1, since=0.0, until=30 * 86400.0)
    assert min(row.at for row in rows) == 24 * 86400
