"""Spool streams keep the ledgers exact through lost responses and crashes."""

import shutil
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from canary.reporting.backlog import BoundBatch, MemoryStorage, SpoolStorage, compact_unobserved
from canary.reporting.spool import FAILOVER_SECONDS, Spool
from canary.reporting.spool_files import DiskStorage
from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.series import Unobserved
from tests.canary.reporting.spool_runs import STREAMS, Ledger, drain, kill, probe_count, start_spool
from tests.canary.reporting.spool_samples import second


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[Callable[..., DiskStorage]]:
    made: list[DiskStorage] = []

    def make(max_bytes: int = 1 << 26, *, fresh: bool = False) -> DiskStorage:
        for storage in made:
            kill(storage)
        if fresh:
            shutil.rmtree(tmp_path / "host", ignore_errors=True)
        made[:] = [DiskStorage(tmp_path / "host", max_bytes=max_bytes)]
        return made[0]

    yield make
    for storage in made:
        kill(storage)


def test_a_batch_in_doubt_waits_for_its_collector_and_the_rest_goes_on() -> None:
    """The stream that may have it keeps it; what is new goes through the other stream at once, under a numbering of its own."""
    spool = Spool("h", "z", "b", STREAMS)
    spool.add(second(1), None)
    first = spool.next(0.0, 0)
    assert first is not None
    spool.failed(0, doubtful=True)
    spool.add(second(2), None)
    other = spool.next(0.1, 1)
    assert other is not None
    assert (other.batch.boot, other.batch.sequence, other.batch.readings[0].at) == ("b.1", 1, 2)
    assert spool.next(1.0, 0) is first
    spool.acknowledge(0)
    assert spool.next(1.1, 0) is None


def test_a_batch_that_was_certainly_not_accepted_moves_to_the_other_stream() -> None:
    """A refused connection delays nothing: the batch moves, and its number is used again for the next one."""
    spool = Spool("h", "z", "b", STREAMS)
    spool.add(second(1, failures=1), None)
    assert spool.next(0.0, 0) is not None
    spool.failed(0, doubtful=False)
    moved = spool.next(0.01, 1)
    assert moved is not None
    assert (moved.batch.boot, moved.batch.sequence, len(moved.batch.readings[0].failures)) == ("b.1", 1, 1)
    spool.acknowledge(1)
    spool.recovered(0)
    spool.add(second(2), None)
    again = spool.next(0.1, 0)
    assert again is not None
    assert (again.batch.boot, again.batch.sequence) == ("b", 1)


def test_a_batch_that_was_ever_in_doubt_never_moves() -> None:
    """That a later connection is refused says nothing about the first offer."""
    spool = Spool("h", "z", "b", STREAMS)
    spool.add(second(1), None)
    assert spool.next(0.0, 0) is not None
    spool.failed(0, doubtful=True)
    spool.failed(0, doubtful=False)
    assert spool.next(9.0, 1) is None


def test_a_stream_that_takes_too_long_is_passed_over() -> None:
    """A second stream takes what is new only when the first has not answered for a while."""
    spool = Spool("h", "z", "b", STREAMS)
    spool.add(second(1), None)
    assert spool.next(0.0, 0) is not None
    spool.add(second(2), None)
    assert spool.next(FAILOVER_SECONDS / 2, 1) is None
    assert spool.next(FAILOVER_SECONDS * 2, 1) is not None


def test_a_batch_long_in_doubt_is_reported_as_unobserved_and_leaves_no_gap() -> None:
    """The other stream sends its counts as in_doubt. If its collector returns, it gets the number without contents."""
    spool = Spool("h", "z", "b", STREAMS, doubt_seconds=900)
    ledgers = {"a": Ledger(), "b": Ledger()}
    spool.add(second(1, failures=2), None)
    assert spool.next(0.0, 0) is not None
    spool.failed(0, doubtful=True)
    kept = spool.next(899.0, 0)
    assert kept is not None
    assert kept.batch.readings
    emptied = spool.next(901.0, 0)
    assert emptied is not None
    assert (emptied.batch.sequence, emptied.batch.readings, emptied.batch.unobserved) == (1, (), ())
    reported = spool.next(901.0, 1)
    assert reported is not None
    assert [(u.reason, u.count) for u in reported.batch.unobserved] == [("in_doubt", 3)]
    drain(spool, ledgers, 902.0)
    assert ledgers["a"].has_no_holes()


def test_with_one_collector_a_batch_in_doubt_waits_forever() -> None:
    spool = Spool("h", "z", "b", ("a",))
    spool.add(second(1), None)
    assert spool.next(0.0, 0) is not None
    spool.failed(0, doubtful=True)
    kept = spool.next(1e6, 0)
    assert kept is not None
    assert kept.batch.readings


def test_a_restarted_canary_resends_under_the_old_id(disk: Callable[..., DiskStorage]) -> None:
    """An offered batch goes to the same collector with its old boot and number. A waiting one gets a new id."""
    spool = start_spool(disk(), "b1")
    spool.add(second(1), None, 1.0)
    first = spool.next(1.0, 0)
    assert first is not None
    spool.failed(0, doubtful=True)
    spool.failed(1, doubtful=True)
    spool.add(second(2), None, 2.0)
    storage = disk()
    assert storage.last_at == 2.0
    restarted = start_spool(storage, "b2")
    again, waited = restarted.next(3.0, 0), restarted.next(3.0, 1)
    assert again is not None
    assert again.batch == first.batch
    assert waited is not None
    assert (waited.batch.boot, waited.batch.sequence, waited.batch.readings[0].at) == ("b2.1", 1, 2)


def test_batches_of_a_collector_that_is_no_longer_configured_are_in_doubt(disk: Callable[..., DiskStorage]) -> None:
    """They are reported as unobserved."""
    spool = start_spool(disk(), "b1")
    spool.add(second(1), None, 1.0)
    assert spool.next(1.0, 0) is not None
    restarted = start_spool(disk(), "b2", ("elsewhere",))
    reported = restarted.next(2.0, 0)
    assert reported is not None
    assert [(u.reason, u.count) for u in reported.batch.unobserved] == [("in_doubt", 1)]
    restarted.acknowledge()
    assert disk().earlier == []


@pytest.mark.slow
def test_results_dropped_at_the_limit_are_counted(disk: Callable[..., DiskStorage]) -> None:
    """While the collector is away the spool stays bounded and keeps the newest.

    Every probe is reported as seen or unobserved.
    """
    limit = 256 * 1024
    storage = disk(limit)
    spool, ledgers = start_spool(storage, "b1", ("a",)), {"a": Ledger()}
    added = 0
    spool.failed(0, doubtful=False)
    for at in range(1500):
        content = second(at, failures=2)
        added += probe_count(content)
        spool.add(content, None, float(at))
        assert storage.bytes_on_disk <= limit + 64 * 1024
    storage = disk(limit)  # killed meanwhile
    spool = start_spool(storage, "b2", ("a",))
    drain(spool, ledgers, 2000.0)
    assert sum(ledgers["a"].batches.values()) == added
    seen = sum(ledgers["a"].seconds.values())
    assert 0 < seen < added
    assert ledgers["a"].seconds[1499] == 3
    assert storage.bytes_on_disk == 0


def test_a_torn_record_ends_its_file_and_nothing_else(disk: Callable[..., DiskStorage], tmp_path: Path) -> None:
    """Half a record at the end of a segment is as if it had not been written."""
    spool = start_spool(disk(), "b1")
    for stream in (0, 1):
        spool.failed(stream, doubtful=False)
    for at in (1, 2, 3):
        spool.add(second(at), None, float(at))
    (segment,) = (tmp_path / "host").glob("queue-*")
    segment.write_bytes(segment.read_bytes()[:-5])
    storage = disk()
    assert (len(storage), storage.last_at) == (2, 2.0)


def test_two_canaries_cannot_share_a_spool(disk: Callable[..., DiskStorage], tmp_path: Path) -> None:
    """The error says what to do."""
    disk()
    with pytest.raises(OSError, match="in use by another canary"):
        DiskStorage(tmp_path / "host", max_bytes=1 << 20)


def test_an_unwritable_disk_loses_no_report(tmp_path: Path) -> None:
    """Without a folder to write to, contents wait in memory."""
    storage = DiskStorage(tmp_path / "host", max_bytes=1 << 20)
    shutil.rmtree(tmp_path / "host")
    spool, ledgers = start_spool(storage, "b1", ("a",)), {"a": Ledger()}
    spool.failed(0, doubtful=False)
    for at in range(5):
        spool.add(second(at), None, float(at))
    spool.recovered(0)
    drain(spool, ledgers, 9.0)
    assert sum(ledgers["a"].batches.values()) == 5
    kill(storage)


@pytest.mark.slow
def test_rows_are_folded_until_they_fit() -> None:
    """A month of one cell's gaps becomes fewer rows, and the counts stay."""
    rows = [
        Unobserved(
            check="e",
            connection=Connection.FRESH,
            operation=OperationClass.WRITE,
            at=i * 300,
            count=2,
            reason="spool_full",
        )
        for i in range(9000)
    ]
    for most in (10_000, 1000, 100, 1):
        found = compact_unobserved(rows, most)
        assert len(found) <= most
        assert sum(row.count for row in found) == 18_000


ACTIONS = st.lists(
    st.tuples(
        st.sampled_from(["add", "storm", "taken", "answer_lost", "not_taken", "lost", "refused", "kill", "wait"]),
        st.integers(0, 1),
    ),
    max_size=120,
)


@pytest.mark.slow
@pytest.mark.parametrize("on_disk", [False, True], ids=["memory", "disk"])
@settings(max_examples=150, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(actions=ACTIONS)
def test_the_ledgers_together_hold_every_result_once(
    disk: Callable[..., DiskStorage], actions: list[tuple[str, int]], *, on_disk: bool
) -> None:
    """This holds for any order of offers, lost responses, rejections and crashes.

    A killed run reports how far it got.
    """
    ledgers = {name: Ledger() for name in STREAMS}
    runs = 1
    storage: SpoolStorage = disk(fresh=True) if on_disk else MemoryStorage()
    spool = Spool("h", "z", "life1", STREAMS, storage=storage)
    now, added, refused = 0.0, Counter[int](), 0
    for action, stream in actions:
        now += 0.1
        if action == "kill" and isinstance(storage, DiskStorage):
            runs += 1
            storage = disk()
            reported = storage.last_at or 0.0
            added = Counter({at: n for at, n in added.items() if at <= reported or at in ledgers_seconds(ledgers)})
            spool = start_spool(storage, f"life{runs}")
        elif action in ("add", "storm"):
            now = float(int(now) + 1)
            content = second(int(now), failures=3 if action == "storm" else 0)
            added[int(now)] += probe_count(content)
            spool.add(content, None, now)
        elif action == "wait":
            now += 1.0
        elif (bound := spool.next(now, stream)) is not None:
            refused += act(spool, ledgers, bound, stream=stream, action=action, now=now)
    drain(spool, ledgers, now + 1)
    seen = ledgers_seconds(ledgers)
    assert all(ledger.has_no_holes() for ledger in ledgers.values())
    assert {at: n for at, n in seen.items() if n > added[at]} == {}, "counted twice"
    lost = sum((added - seen).values())
    assert lost == sum(n for ledger in ledgers.values() for n in ledger.batches.values()) - sum(seen.values())
    assert bool(lost) <= bool(refused)


def ledgers_seconds(ledgers: dict[str, Ledger]) -> Counter[int]:
    return sum((ledger.seconds for ledger in ledgers.values()), Counter[int]())


def act(spool: Spool, ledgers: dict[str, Ledger], bound: BoundBatch, *, stream: int, action: str, now: float) -> int:
    """One offer and what comes of it; 1 when it was refused."""
    identity = (bound.batch.host, bound.batch.boot, bound.batch.sequence)
    if action in ("taken", "answer_lost"):
        ledgers[bound.stream].take(bound)
    if action == "taken":
        spool.acknowledge(stream)
    elif action == "refused" and bound.batch.readings and identity not in ledgers[bound.stream].batches:
        spool.refuse("refused", now, stream)
        return 1
    else:
        spool.failed(stream, doubtful=action != "not_taken")
    return 0
