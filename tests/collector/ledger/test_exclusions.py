"""Exclusions and their undoing are further versions: both figures stay visible, nothing is erased."""

import asyncio
import sqlite3
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.statistics.windows import BAD
from collector.ledger import columns
from collector.ledger.exclusion import Exclusion, flag_excluded, select_in_force
from collector.ledger.file import database_path
from collector.ledger.ledger import Ledger
from collector.queries.ledger import LedgerReader
from fivenines_core.wire import codec
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import IntervalRow
from fivenines_core.wire.counts import WIDTH
from fivenines_core.wire.series import Reading
from tests.collector.samples import make_batch, make_series

NOW = 1_764_000_000


@pytest.fixture
def ledger(tmp_path: Path) -> Iterator[Ledger]:
    with closing(Ledger(tmp_path)) as opened:
        yield opened


@pytest.fixture
async def reader(tmp_path: Path, ledger: Ledger) -> AsyncIterator[LedgerReader]:
    one = LedgerReader(tmp_path)
    yield one
    one.close()


async def rows_of(reader: LedgerReader, version: int | None = None) -> list[IntervalRow]:
    lists = reader.intervals(0, NOW + 90_000, source=None, by=("zone",), version=version)
    return [row async for rows in lists for row in rows]


def exclusion(start: float = NOW, end: float = NOW + 300, **changes: object) -> Exclusion:
    known: dict[str, object] = {"reason": "power works", "who": "ann", "made_at": NOW + 5000.0}
    return Exclusion(start=start, end=end, **{**known, **changes})  # type: ignore[arg-type]


def windows_of(
    ledger: Ledger, sequence: int, at: int, host: str = "az1-canary-1", *, count: int = 3, now: int | None = None
) -> None:
    reading = Reading(series=make_series(host), at=at, counts={Outcome.UNREACHABLE: count})
    ledger.apply([make_batch(sequence, at=at, host=host, readings=(reading,))], at=at if now is None else now)


def seal_all(ledger: Ledger) -> list[tuple[int, int]]:
    return ledger.seal(at=NOW + 90_000, after_seconds=600, reopened=True, limit=1000)


async def test_an_exclusion_moves_counts_aside_in_a_new_version(ledger: Ledger, reader: LedgerReader) -> None:
    """The matching zone's counts are under the flag in version 2, and as they were in version 1."""
    windows_of(ledger, 1, NOW)
    windows_of(ledger, 1, NOW, host="az2-canary-1")
    assert seal_all(ledger) == [(NOW, 1)]
    ledger.exclude(exclusion(where=(("zone", "az1"),)))
    assert seal_all(ledger) == [(NOW, 2)]
    assert {(row.series.zone, row.excluded, row.version): row.counts for row in await rows_of(reader)} == {
        ("az1", True, 2): {Outcome.UNREACHABLE: 3},
        ("az2", False, 2): {Outcome.UNREACHABLE: 3},
    }
    assert {(row.series.zone, row.excluded) for row in await rows_of(reader, version=1)} == {
        ("az1", False),
        ("az2", False),
    }


async def test_undoing_is_a_further_version(ledger: Ledger, reader: LedgerReader) -> None:
    """All three versions stay unchanged, and each statement has its author and reason."""
    windows_of(ledger, 1, NOW)
    seal_all(ledger)
    number = ledger.exclude(exclusion())
    seal_all(ledger)
    ledger.exclude(exclusion(undoes=number, reason="the works were elsewhere", who="bob"))
    assert seal_all(ledger) == [(NOW, 3)]
    assert [(row.version, row.excluded) for row in await rows_of(reader)] == [(3, False)]
    assert [(row.version, row.excluded) for row in await rows_of(reader, version=2)] == [(2, True)]
    with pytest.raises(ValueError, match="no exclusion"):
        ledger.exclude(exclusion(undoes=number))


async def test_late_counts_in_an_excluded_interval_are_excluded(ledger: Ledger, reader: LedgerReader) -> None:
    """This also holds if the interval was unsealed when it was excluded."""
    ledger.exclude(exclusion())
    windows_of(ledger, 1, NOW)
    assert seal_all(ledger) == [(NOW, 1)]
    windows_of(ledger, 2, NOW + 1)
    assert seal_all(ledger) == [(NOW, 2)]
    assert [(row.excluded, row.counts) for row in await rows_of(reader)] == [(True, {Outcome.UNREACHABLE: 6})]


async def test_an_exclusion_applies_before_its_interval_is_sealed(ledger: Ledger, reader: LedgerReader) -> None:
    """A query reflects both the exclusion and its undoing at once."""
    windows_of(ledger, 1, NOW)
    number = ledger.exclude(exclusion(where=(("zone", "az1"),)))
    assert [(row.version, row.excluded) for row in await rows_of(reader)] == [(0, True)]
    ledger.exclude(exclusion(undoes=number))
    assert [(row.version, row.excluded) for row in await rows_of(reader)] == [(0, False)]


async def test_the_alarm_engines_windows_follow(ledger: Ledger, reader: LedgerReader) -> None:
    """Excluded failures burn no budget, sealed or not, before and after they come; undone, all of them do."""
    evaluator, cursor = Evaluator(CfaConfig()), 0

    async def bad() -> int:
        nonlocal cursor
        for entry in codec.decode_feed(b"[" + b",".join((await reader.feed.read(cursor, 1000))[1]) + b"]"):
            evaluator.step(entry)
            cursor = entry.cursor
        return int(evaluator.statistics.windows.sums[-1, 0].sum(axis=0)[BAD])

    def seal() -> list[tuple[int, int]]:
        return ledger.seal(at=now, after_seconds=600, reopened=True, limit=1000)

    now = NOW + 1_000
    windows_of(ledger, 1, NOW, now=now)
    assert seal() == [(NOW, 1)]
    windows_of(ledger, 2, NOW + 600, now=now)
    assert await bad() == 6
    span = {"end": NOW + 900, "made_at": now}
    number = ledger.exclude(exclusion(**span))
    assert await bad() == 3
    assert seal() == [(NOW, 2)]
    windows_of(ledger, 3, NOW + 601, now=now)
    assert await bad() == 0
    ledger.exclude(exclusion(**span, undoes=number))
    assert seal() == [(NOW, 3)]
    assert await bad() == 9


@pytest.mark.slow
@given(st.data())
@settings(max_examples=15, deadline=None)
def test_the_feed_and_the_ledger_exclude_the_same_counts(data: st.DataObject) -> None:
    """This holds for any order of counts, exclusions, undoings and versions."""
    intervals, hosts = (NOW, NOW + 300), ("az1-canary-1", "az2-canary-1")
    with TemporaryDirectory() as name:
        ledger, reader = Ledger(Path(name)), LedgerReader(Path(name))
        standing: list[Exclusion] = []
        for sequence in range(1, data.draw(st.integers(2, 12)) + 1):
            match data.draw(st.sampled_from(("hear", "hear", "exclude", "undo", "seal"))):
                case "hear":
                    windows_of(
                        ledger, sequence, data.draw(st.sampled_from(intervals)), data.draw(st.sampled_from(hosts))
                    )
                case "exclude":
                    place = data.draw(st.sampled_from(((), (("zone", "az1"),))))
                    one = exclusion(data.draw(st.sampled_from(intervals)), NOW + 600, where=place)
                    standing.append(replace(one, undoes=ledger.exclude(one)))
                case "undo" if standing:
                    ledger.exclude(standing.pop())
                case _:
                    seal_all(ledger)
        seal_all(ledger)
        from_feed, kept = Counter[tuple[int, str]](), Counter[tuple[int, str]]()
        for entry in codec.decode_feed(b"[" + b",".join(asyncio.run(reader.feed.read(0, 1000))[1]) + b"]"):
            for one in entry.excluded:
                from_feed[one.at, one.series.zone] += one.counts[Outcome.UNREACHABLE]
        for row in asyncio.run(rows_of(reader)):
            kept[row.start, row.series.zone] += row.counts[Outcome.UNREACHABLE] * row.excluded
        ledger.close()
        reader.close()
    assert +from_feed == +kept


def test_an_exclusion_touches_whole_intervals(ledger: Ledger) -> None:
    """A span's border inside an interval takes all of it; its end on a border takes nothing more."""
    assert exclusion(NOW + 10, NOW + 300).touches(NOW)
    assert not exclusion(NOW + 10, NOW + 300).touches(NOW + 300)
    for number, at in enumerate((NOW, NOW + 300, NOW + 600), start=1):
        windows_of(ledger, number, at)
    seal_all(ledger)
    ledger.exclude(exclusion(NOW + 299, NOW + 301))
    assert seal_all(ledger) == [(NOW, 2), (NOW + 300, 2)]


def test_an_exclusion_needs_an_author_a_reason_and_known_dimensions() -> None:
    for wrong in ({"reason": " "}, {"who": ""}, {"where": (("colour", "red"),)}, {"end": NOW - 1}):
        with pytest.raises(ValueError, match="exclusion"):
            exclusion(**wrong)  # type: ignore[arg-type]
    assert select_in_force([exclusion(id=1), exclusion(id=2, undoes=1)]) == []


tables = st.dictionaries(
    st.tuples(st.integers(1, 9), st.integers(0, 3)), st.tuples(*[st.integers(0, 9)] * WIDTH), max_size=20
)


@pytest.mark.slow
@given(tables, st.lists(st.integers(1, 9)), st.lists(st.integers(1, 9)))
def test_an_exclusion_keeps_the_sums_and_ignores_earlier_exclusions(
    rows: dict[columns.RowKey, tuple[int, ...]], ids: list[int], earlier: list[int]
) -> None:
    table = columns.rows_to_table(rows)
    moved = flag_excluded(table, ids)
    assert moved[2:].sum() == table[2:].sum()
    assert np.array_equal(flag_excluded(flag_excluded(table, earlier), ids), moved)
    assert {number for number, flags in columns.table_to_rows(moved) if flags & columns.EXCLUDED} <= set(ids)


def test_intervals_without_data_are_sealed_as_empty(ledger: Ledger, tmp_path: Path) -> None:
    """A collector that was off seals what it missed as empty, so that no interval is silently missing; late data is version 2."""
    windows_of(ledger, 1, NOW)
    windows_of(ledger, 2, NOW + 1500)
    seal_all(ledger)
    assert ledger.fill_gaps(since=0, at=NOW + 9000) == 4
    assert ledger.fill_gaps(since=NOW + 1500, at=NOW + 9000) == 0
    windows_of(ledger, 3, NOW + 600)
    assert seal_all(ledger) == [(NOW + 600, 2)]
    with sqlite3.connect(database_path(tmp_path)) as database:
        causes = database.execute("SELECT start, version, cause FROM sealed ORDER BY 1, 2").fetchall()
    assert causes == [
        (NOW, 1, "first"),
        (NOW + 300, 1, "empty"),
        (NOW + 600, 1, "empty"),
        (NOW + 600, 2, "late"),
        (NOW + 900, 1, "empty"),
        (NOW + 1200, 1, "empty"),
        (NOW + 1500, 1, "first"),
    ]
