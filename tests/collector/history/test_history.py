"""The Parquet history returns the sealed data at any version, also to other Parquet readers."""

import random
from collections import Counter
from contextlib import closing
from pathlib import Path

import duckdb
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from collector.history import arrow, layout, manifest
from collector.history.index import HistoryIndex
from collector.history.manifest import ManifestError
from collector.history.reading import History
from collector.history.retention import remove_files
from collector.history.storage import open_storage
from collector.ledger import columns
from collector.ledger.arrow_arrays import split_dictionary_column
from collector.ledger.file import HistoryUnavailable
from fivenines_core.wire.categories import Outcome, Source
from fivenines_core.wire.totals import Totals, merge_totals
from tests.collector.history.history_samples import DAY, SERIES, GrowingHistory, rows_of_interval, sealed
from tests.collector.history.totals import expected, sums_of


def test_an_interval_comes_back_as_it_was_sealed(tmp_path: Path) -> None:
    """All dimensions, flags, counts and latency buckets, zone "" and endpoint None included."""
    written = GrowingHistory(tmp_path)
    rows = rows_of_interval(random.Random(1), share=1)
    written.hour([sealed(DAY + 300, 1, rows)])
    history = History(open_storage(str(tmp_path)))
    history.refresh()
    names, table = history.read_interval("abc123", DAY + 300, 1)
    found = {(names[index], flags): tally for (index, flags), tally in columns.table_to_rows(table).items()}
    assert found == {(SERIES[number - 1], flags): tally for (number, flags), tally in rows.items()}


def test_readers_take_the_newest_version_or_what_was_known_then(tmp_path: Path) -> None:
    """A late version is a file beside the old one; version 1 can still be asked for, in every roll-up."""
    rng = random.Random(2)
    written = GrowingHistory(tmp_path)
    first = written.hours(range(DAY, DAY + 3600, 300), rng)
    late = rows_of_interval(rng, share=1)
    written.hour([sealed(DAY + 600, 2, late)])
    files = [path for path in written.storage.list("intervals") if "zone=az1" in path]
    assert [path.rsplit("/", 1)[1] for path in files] == ["00-abc123-1.parquet", "00-abc123-2.parquet"]
    for kind in layout.ROLLUPS:
        then = {start: (1, rows) for start, rows in first.items()}
        now = {**then, DAY + 600: (2, late)}
        assert sums_of(written.history.totals(kind, DAY, DAY + 3600)) == expected(kind, now)
        assert sums_of(written.history.totals(kind, DAY, DAY + 3600, version=1)) == expected(kind, then)
        assert set(written.history.totals(kind, DAY + 600, DAY + 900).version.tolist()) == {2}


@pytest.mark.slow
@pytest.mark.parametrize("kind", layout.ROLLUPS)
def test_a_days_rollup_equals_the_sum_of_its_hours(tmp_path: Path, kind: str) -> None:
    """With and without it, before and after a late version, whole and cut, all tables or one."""
    rng = random.Random(3)
    written = GrowingHistory(tmp_path)
    known = written.hours(range(DAY, DAY + 86400, 300), rng)
    before = sums_of(written.history.totals(kind, DAY, DAY + 86400))
    assert written.history.catalog.day_is_due("abc123", DAY)
    written.day(DAY)
    assert not written.history.catalog.day_is_due("abc123", DAY)
    assert sums_of(written.history.totals(kind, DAY, DAY + 86400)) == before
    late = rows_of_interval(rng)
    written.hour([sealed(DAY + 600, 2, late)])
    assert written.history.catalog.day_is_due("abc123", DAY)
    known[DAY + 600] = late
    now = expected(kind, {start: (1, rows) for start, rows in known.items()})
    assert sums_of(written.history.totals(kind, DAY, DAY + 86400)) == now
    assert sums_of(written.history.totals(kind, DAY, DAY + 86400, version=1)) == before
    written.day(DAY)
    assert sums_of(written.history.totals(kind, DAY, DAY + 86400)) == now
    cut = sums_of(written.history.totals(kind, DAY + 300, DAY + 7000))
    assert cut == {key: value for key, value in now.items() if DAY + 300 <= key[-1] < DAY + 7000}  # type: ignore[operator]
    if kind == "tables":
        one = sums_of(written.history.totals(kind, DAY, DAY + 86400, where={"table": "a table"}))
        assert one == {key: value for key, value in now.items() if key[5] == "a table"}


def _example(language: str) -> str:
    """The example in docs/internals/ledger.md."""
    text = (Path(__file__).parents[3] / "docs" / "internals" / "ledger.md").read_text(encoding="utf-8")
    return text.split(f"```{language}\n", 1)[1].split("```", 1)[0]


@pytest.mark.slow
def test_duckdb_and_pandas_read_it_as_documented(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The examples of docs/internals/ledger.md give the ledger's sums: the newest version of each interval, by zone and table."""
    rng = random.Random(4)
    written = GrowingHistory(tmp_path / "history")
    known = written.hours(range(DAY, DAY + 7200, 300), rng)
    late = rows_of_interval(rng)
    written.hour([sealed(DAY + 600, 2, late)])
    known[DAY + 600] = late
    sums: Counter[tuple[str, str, str]] = Counter()
    for rows in known.values():
        for (number, flags), tally in rows.items():
            one = SERIES[number - 1]
            if not flags and one.source is Source.CANARY:
                sums[one.zone, one.resource, "good"] += tally[0]
                sums[one.zone, one.resource, "bad"] += sum(tally[1:5])
    monkeypatch.chdir(tmp_path)
    places = sorted({(zone, table) for zone, table, _ in sums})
    wanted = [(*place, sums[*place, "good"], sums[*place, "bad"]) for place in places]
    with duckdb.connect() as database:
        assert database.sql(_example("sql")).fetchall() == wanted
    names: dict[str, pd.DataFrame] = {}
    exec(_example("python"), names)  # the documentation itself
    frame = names["frame"]
    assert {"date", "zone", "start", "version", "latency_le_5_ms"} <= set(frame.columns)
    assert frame["start"].min() == pd.Timestamp(DAY, unit="s", tz="UTC")
    canary = frame[frame["vantage"] == "canary"]
    assert canary["success"].sum() == sum(good for _, _, good, _ in wanted)


intervals = st.lists(st.integers(0, 23), min_size=1, max_size=8, unique=True)


@pytest.mark.proof(part="alerts")
@settings(max_examples=15, deadline=None)
@given(intervals, st.integers(2, 4), st.integers(0, 2**32))
def test_the_histories_of_several_collectors_add_up_to_that_of_one(
    tmp_path_factory: pytest.TempPathFactory, slots: list[int], collectors: int, seed: int
) -> None:
    """Readings split over N collectors that share a root, each with late versions of its own: the sums are those of one collector."""
    root, rng = tmp_path_factory.mktemp("history"), random.Random(seed)
    starts = [DAY + 300 * slot for slot in slots]
    whole = GrowingHistory(root / "one", "whole0")
    shards = [GrowingHistory(root / "many", f"shard{n}") for n in range(collectors)]
    for start in starts:
        share = [rows_of_interval(rng) for _ in shards]
        for n, (shard, rows) in enumerate(zip(shards, share, strict=True)):
            shard.hour([sealed(start, 1, rows_of_interval(rng)), sealed(start, 2 + n, rows)])
        table = columns.sum_tables([columns.rows_to_table(rows) for rows in rng.sample(share, len(share))])
        whole.hour([sealed(start, 1, columns.table_to_rows(table))])
    for kind in layout.ROLLUPS:
        one = whole.history.totals(kind, DAY, DAY + 7200)
        many = History(open_storage(str(root / "many")))
        many.refresh()
        assert sums_of(many.totals(kind, DAY, DAY + 7200)) == sums_of(one)
        by_collector = [many.totals(kind, DAY, DAY + 7200, ledgers=[shard.ledger]) for shard in shards]
        assert sums_of(merge_totals(rng.sample(by_collector, len(by_collector)))) == sums_of(one)
        nested = merge_totals([merge_totals(by_collector[:1]), merge_totals(by_collector[1:])])
        assert sums_of(nested) == sums_of(one)


def test_totals_survive_encoding(tmp_path: Path) -> None:
    """Encoded and decoded they are equal; what is damaged is refused."""
    written = GrowingHistory(tmp_path)
    written.hours(range(DAY, DAY + 3600, 300), random.Random(5))
    totals = written.history.totals("cells", DAY, DAY + 3600)
    again = Totals.decode(totals.encode())
    assert (again.kind, again.keys) == (totals.kind, totals.keys)
    for name in ("key", "start", "version", "counts"):
        assert np.array_equal(getattr(again, name), getattr(totals, name))
    with pytest.raises(ValueError, match="not totals"):
        Totals.decode(totals.encode().replace(b'"success"', b'"succesS"'))
    assert merge_totals([Totals.empty("cells")]).key.size == 0


def test_a_modified_manifest_is_rejected(tmp_path: Path) -> None:
    written = GrowingHistory(tmp_path)
    one = written.hour([sealed(DAY, 1, rows_of_interval(random.Random(6)))])
    data = one.encode()
    assert manifest.decode(data) == one
    for wrong in (data.replace(b'"rows": 1', b'"rows": 9', 1), data[:-20], b"{}"):
        with pytest.raises(ManifestError):
            manifest.decode(wrong)


def test_zones_have_a_folder_each_whatever_their_names() -> None:
    """A zone's name can be anything; the empty one is Hive's."""
    for zone in ("az1", "", "eu/west 1", "..", "az=1", "_none", "a_b"):
        path = layout.intervals_path(DAY, zone, "00-x-1")
        assert layout.parse_zone(path) == zone
        assert path.count("/") == 3
    assert Outcome.SUCCESS.value == layout.OUTCOME_COLUMNS[0]


def test_many_names_are_stored_once_and_read_back() -> None:
    """A file with more names than a row group has rows does not repeat all of them in each group."""
    names = [None, *(f"table-{number}" for number in range(999))]
    data = arrow.encode(pa.table({"table": pa.array(names).dictionary_encode()}), group_rows=100)
    file = pq.ParquetFile(pa.BufferReader(data))
    assert max(len(file.read_row_group(group)["table"].chunk(0).dictionary) for group in range(10)) == 100
    codes, known = split_dictionary_column(arrow.filter_rows(file.read(), np.ones(1000, bool))["table"])
    assert [[*known, None][code] for code in codes] == names
    codes, known = split_dictionary_column(file.read()["table"])
    assert [[*known, None][code] for code in codes] == names


def _totals_during_next_read(history: History, monkeypatch: pytest.MonkeyPatch) -> list[Totals]:
    """Make the history's next read of a manifest fail. The list gets the totals that a query sees at that moment."""
    seen = []

    def read(path: str) -> bytes:
        seen.append(history.totals("tables", DAY + 3600, DAY + 7200))
        raise HistoryUnavailable(f"{path} cannot be read")

    monkeypatch.setattr(history.storage, "read", read)
    return seen


@pytest.mark.slow
def test_queries_keep_their_figures_while_an_expired_hour_is_forgotten(tmp_path: Path, monkeypatch) -> None:
    """Other threads query during a refresh, and a bucket may fail in the middle of it."""
    rng = random.Random(4)
    written = GrowingHistory(tmp_path)
    written.hours(range(DAY, DAY + 7200, 300), rng)
    history = History(open_storage(str(tmp_path)))
    history.refresh()
    second_hour = sums_of(history.totals("tables", DAY + 3600, DAY + 7200))
    assert second_hour
    remove_files(history, written.manifests[0], at=DAY + 86400)
    written.hours(range(DAY + 7200, DAY + 10800, 300), rng)

    with monkeypatch.context() as patch:
        seen = _totals_during_next_read(history, patch)
        with pytest.raises(HistoryUnavailable):
            history.refresh()
    assert [sums_of(totals) for totals in seen] == [second_hour]
    assert sums_of(history.totals("tables", DAY + 3600, DAY + 7200)) == second_hour

    history.refresh()
    assert list(history.catalog.manifests.values()) == written.manifests[1:]
    assert sums_of(history.totals("tables", DAY, DAY + 7200)) == second_hour


def test_the_index_gets_every_manifest_once_a_damaged_one_is_repaired(tmp_path: Path) -> None:
    """The next start trusts the index, so a manifest that it lacks would be missing from the first figures."""
    written = GrowingHistory(tmp_path / "history")
    written.hours([DAY, DAY + 3600], random.Random(5))
    last = written.manifests[-1]
    written.storage.write(last.path, b"damaged")
    with closing(History(written.storage, HistoryIndex(tmp_path))) as history:
        with pytest.raises(ManifestError):
            history.refresh()
        written.storage.write(last.path, last.encode())
        history.refresh()

    with closing(History(written.storage, HistoryIndex(tmp_path))) as restarted:
        restarted.load_from_index()
        assert set(restarted.catalog.manifests) == {each.path for each in written.manifests}
