"""A checkpoint restores the counters exactly, and a damaged or partial one is rejected."""

from pathlib import Path

import numpy as np
import pytest

from cfa.dynamodb.bulk import checkpoint
from cfa.dynamodb.bulk.checkpoint import MANIFEST, CheckpointFolder
from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.statistics.objective import Objective
from fivenines_core.dynamodb.column_batch import FeedHeader, Increments
from tests.cfa.dynamodb.tables.feeding import BEGIN, FeedBuilder

Entry = tuple[FeedHeader, tuple[Increments, ...]]
PATTERN = r"^(\w)"


@pytest.fixture(autouse=True)
def without_waiting_for_the_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only a power cut needs fsync; these tests end processes at most."""
    monkeypatch.setattr("os.fsync", lambda _: None)


def feed(feeding: FeedBuilder, tables: int, ticks: int) -> list[Entry]:
    """Counts of all tables, some of which fail, some late."""
    rng, entries = np.random.default_rng(4), []
    numbers = np.arange(2 * tables, dtype=np.uint32)
    for n in range(ticks):
        at = BEGIN + n * 10 + 3.0 + (4_000 if n > ticks // 2 else 0)
        bad = rng.binomial(50, np.where(numbers < 6, 0.4, 1e-4)).astype(np.uint32)
        increments = [Increments("success", numbers, 50 - bad), Increments("timeout", numbers, bad)]
        entries.append(feeding.dense_entry(at, increments, int(at) - (400 if n % 5 == 3 else 0)))
    return entries


def run(fleet: CounterSet, entries: list[Entry]) -> None:
    """Evaluate the entries."""
    for entry, increments in entries:
        if fleet.is_tick_due(entry.received_at):
            fleet.tick(entry.received_at)
        fleet.ingest(entry, increments)


def decision_state(fleet: CounterSet) -> list[object]:
    """Return all state that affects later decisions."""
    found: list[object] = [fleet.cursor, fleet.at, fleet.table_index.tables, fleet.table_index.row_of_series.tolist()]
    for block in (fleet.tables, fleet.rollups):
        rows = slice(0, block.rows)
        found += [sums[:, rows].tolist() for sums in block.rings.sums]
        found += [getattr(block.detector, name)[rows].tolist() for name in block.detector.ARRAYS]
        found += [block.hot.tolist(), block.rings.chunks_made]
        found += [[sorted((slot, len(chunks)) for slot, chunks in slots.items()) for slots in block.rings.slots]]
    return found


def fresh() -> CounterSet:
    """Return an empty counter set."""
    return CounterSet(Objective(0.999, {"a1": 0.99}), 1.0, PATTERN)


@pytest.mark.slow
def test_a_restart_after_any_tick_changes_nothing(tmp_path: Path) -> None:
    """The state is saved and restored after each tick, and compared with that of an uninterrupted run."""
    feeding = FeedBuilder()
    feeding.register([f"{'ab'[n % 2]}{n}" for n in range(40)])
    entries = feed(feeding, 40, 24)
    whole = fresh()
    whole.add_series(feeding.names(0))
    run(whole, entries)
    checkpoints, fleet = CheckpointFolder(tmp_path), fresh()
    fleet.add_series(feeding.names(0))
    for entry, increments in entries:
        if fleet.is_tick_due(entry.received_at):
            fleet.tick(entry.received_at)
            checkpoints.write(fleet, {"open": [], "closed": []})
            after = fleet.cursor
            checkpoints, fleet = CheckpointFolder(tmp_path), fresh()
            assert checkpoints.read(fleet) == {"open": [], "closed": []}
            assert fleet.cursor == after
        fleet.ingest(entry, increments)
    assert decision_state(fleet) == decision_state(whole)


@pytest.mark.slow
def test_an_incomplete_checkpoint_leaves_the_previous_one_readable(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whichever file cannot be written, the previous checkpoint is read in full."""
    feeding = FeedBuilder()
    feeding.register([f"a{n}" for n in range(10)])
    entries = feed(feeding, 10, 12)
    fleet = fresh()
    fleet.add_series(feeding.names(0))
    run(fleet, entries[:6])
    fleet.tick(entries[6][0].received_at)
    checkpoints = CheckpointFolder(tmp_path)
    checkpoints.write(fleet, {})
    before = fresh()
    assert CheckpointFolder(tmp_path).read(before) is not None
    run(fleet, entries[6:11])
    fleet.tick(entries[11][0].received_at)
    write, left = checkpoint.write_arrays, 0

    def breaking(*args: object) -> None:
        nonlocal left
        left -= 1
        if left < 0:
            raise OSError("no more")
        write(*args)  # type: ignore[arg-type]

    monkeypatch.setattr(checkpoint, "write_arrays", breaking)
    for n in range(60):
        left = n
        try:
            CheckpointFolder(tmp_path).write(fleet, {})
        except OSError:
            kept = fresh()
            assert CheckpointFolder(tmp_path).read(kept) is not None
            assert decision_state(kept) == decision_state(before)
        else:
            break
    kept = fresh()
    assert CheckpointFolder(tmp_path).read(kept) is not None
    assert decision_state(kept) == decision_state(fleet)
    assert n > 10


def test_a_damaged_checkpoint_is_rejected(tmp_path: Path) -> None:
    """A flipped bit in any file is an error, never a count."""
    feeding = FeedBuilder()
    feeding.register(["a1"])
    fleet = fresh()
    fleet.add_series(feeding.names(0))
    run(fleet, feed(feeding, 1, 3))
    CheckpointFolder(tmp_path).write(fleet, {})
    assert (tmp_path / MANIFEST).exists()
    for path in tmp_path.iterdir():
        whole = path.read_bytes()
        path.write_bytes(whole[:-1] + bytes([whole[-1] ^ 1]))
        with pytest.raises(ValueError, match="damaged"):
            CheckpointFolder(tmp_path).read(fresh())
        path.write_bytes(whole)


def test_a_changed_objective_resets_the_evidence_of_its_table_only(tmp_path: Path) -> None:
    feeding = FeedBuilder()
    feeding.register(["a0", "a1"])
    fleet = fresh()
    fleet.add_series(feeding.names(0))
    run(fleet, feed(feeding, 2, 6))
    CheckpointFolder(tmp_path).write(fleet, {})
    changed = CounterSet(Objective(0.999, {"a1": 0.9}), 1.0, PATTERN)
    CheckpointFolder(tmp_path).read(changed)
    assert changed.tables.detector.r[:2].any()
    assert not changed.tables.detector.r[2:4].any()
