"""Totals stay exact when batches are split, repeated, reordered, sealed, checkpointed or interrupted."""

import os
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from collector.dynamodb.bulk import queries as reading
from collector.dynamodb.bulk.admission import AcceptedFrame, DuplicateFrame, RegisteredFrame
from collector.dynamodb.bulk.rejections import BulkRejectedError, BulkRejectionReason
from collector.ledger.file import LedgerError
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.interval import interval_of
from tests.collector.dynamodb.bulk.frames import NOW, Totals, counts, expected, names, open_storage, totals

HOSTS = ("az1-a", "az2-b", "az3-c")
SERIES = 12

increments = st.dictionaries(
    st.sampled_from(("success", "server_fault", "throttled", "bucket_3")),
    st.dictionaries(st.integers(0, SERIES - 1), st.integers(0, 1_000_000_000), min_size=1, max_size=6),
    min_size=1,
    max_size=3,
)
actions = st.lists(
    st.one_of(
        st.tuples(st.just("batch"), st.sampled_from(HOSTS), st.integers(0, 5), increments),
        st.tuples(st.just("repeat"), st.integers(0, 1000)),
        st.tuples(
            st.sampled_from(("restart", "torn", "seal", "keep", "seal, die", "take out, die", "keep, die", "disk full"))
        ),
    ),
    max_size=25,
)


class World:
    """A store that suffers faults, and what it should hold."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.storage = open_storage(folder)
        self.total: Totals = Counter()
        self.sent: list[bytes] = []
        self.sequence = dict.fromkeys(HOSTS, 0)

    def send(self, body: bytes) -> Any:
        """One frame, as a group of its own; registered first when the store says so."""
        (answer,) = self.storage.apply([body], at=NOW)
        if isinstance(answer, BulkRejectedError) and answer.reason is BulkRejectionReason.UNKNOWN_SERIES:
            self.storage.apply([names(host, range(SERIES)) for host in HOSTS], at=NOW)
            (answer,) = self.storage.apply([body], at=NOW)
        return answer

    def batch(self, host: str, intervals_ago: int, places: dict[str, dict[int, int]]) -> None:
        """A new batch."""
        self.sequence[host] += 1
        at = NOW - 300 * intervals_ago
        body = counts(host, self.sequence[host], at, places)
        assert isinstance(self.send(body), AcceptedFrame)
        self.sent.append(body)
        self.total += expected(host, at, places)

    def repeat(self, which: int) -> None:
        """One of the old batches again."""
        if self.sent:
            assert isinstance(self.send(self.sent[which % len(self.sent)]), DuplicateFrame)

    def restart(self) -> None:
        """Closed and opened."""
        self.storage.close()
        self.storage = open_storage(self.folder)

    def torn(self) -> None:
        """Power off in the middle of a write."""
        self.storage.close()
        path = self.storage.log.segments[-1].path if self.storage.log.segments else None
        if path is not None:
            with path.open("ab") as file:
                file.write(b"5NL1" + os.urandom(50))
        self.storage = open_storage(self.folder)

    def seal(self, *, die: bool = False) -> None:
        """All open intervals; or one, and dead before it is noted."""
        for start in list(self.storage.admission.open_intervals):
            one = self.storage.seal(start, *self.storage.begin_sealing(start))
            if die:
                return self.restart()
            self.storage.finish_sealing(one)
        return None

    def take_out(self) -> None:
        """Dead after the counts were taken out, before they were written."""
        for start in list(self.storage.admission.open_intervals):
            self.storage.begin_sealing(start)
        self.restart()

    def keep(self, *, die: bool = False) -> None:
        """A checkpoint; or dead right after it was written."""
        kept = self.storage.begin_checkpoint(forget_before=0)
        self.storage.write_checkpoint(kept)
        if die:
            return self.restart()
        return self.storage.finish_checkpoint(kept, feed_bytes=0)

    def disk_full(self) -> None:
        """Fail the fsync after a complete write. Nothing counts, and the same batch is accepted afterwards."""
        self.sequence[HOSTS[0]] += 1
        places = {"success": {0: 7}}
        body = counts(HOSTS[0], self.sequence[HOSTS[0]], NOW, places)
        self.send(names(HOSTS[0], range(SERIES)))
        full = patch("collector.dynamodb.bulk.log.sync_data", side_effect=OSError(28, "disk full"))
        with full, pytest.raises(OSError, match="full"):
            self.storage.apply([body], at=NOW)
        self.storage.recover()
        assert isinstance(self.send(body), AcceptedFrame)
        self.total += expected(HOSTS[0], NOW, places)

    def do(self, action: tuple[Any, ...]) -> None:
        """One step of a story."""
        match action:
            case ("batch", host, ago, places):
                self.batch(host, ago, places)
            case ("repeat", which):
                self.repeat(which)
            case ("seal, die",):
                self.seal(die=True)
            case ("keep, die",):
                self.keep(die=True)
            case ("take out, die",):
                self.take_out()
            case ("disk full",):
                self.disk_full()
            case (name,):
                getattr(self, name)()


@pytest.mark.slow
@settings(max_examples=60, deadline=None)
@given(actions)
def test_the_totals_are_those_of_a_plain_dictionary(story: list[tuple[Any, ...]]) -> None:
    """Batches, repeats, restarts, torn tails, full disks, sealing and checkpoints, and dying in the middle of both, in any order."""
    with TemporaryDirectory() as folder:
        world = World(Path(folder))
        for action in story:
            world.do(action)
            assert totals(world.storage) == world.total
        world.restart()
        assert totals(world.storage) == world.total
        world.seal()
        assert totals(world.storage) == world.total
        world.storage.close()


@pytest.mark.slow
@settings(max_examples=30, deadline=None)
@given(st.lists(st.tuples(st.sampled_from(HOSTS), st.integers(0, 3), increments), max_size=8), st.randoms())
def test_any_order_and_any_grouping_give_the_same_totals(batches: list[Any], rng: Any) -> None:
    """What one store takes in order and one by one, another takes shuffled, doubled and in groups: the totals are equal."""
    sequence: Counter[str] = Counter()
    bodies = []
    for host, ago, places in batches:
        sequence[host] += 1
        bodies.append(counts(host, sequence[host], NOW - 300 * ago, places))
    doubled = bodies * 2
    rng.shuffle(doubled)
    with TemporaryDirectory() as one, TemporaryDirectory() as other:
        found = []
        for folder, groups in (
            (one, [[body] for body in bodies]),
            (other, [doubled[n : n + 3] for n in range(0, len(doubled), 3)]),
        ):
            storage = open_storage(Path(folder))
            storage.apply([names(host, range(SERIES)) for host in HOSTS], at=NOW)
            for group in groups:
                storage.apply(group, at=NOW)
            found.append(totals(storage))
            storage.close()
        assert found[0] == found[1]


def test_series_numbers_are_local_to_each_sender(tmp_path: Path) -> None:
    """The same number may mean different series for two senders, or for two runs of one."""
    storage = open_storage(tmp_path)
    storage.apply([names("az1-a", range(4)), names("az1-a", range(4), boot="b2", shift=1)], at=NOW)
    storage.apply(
        [counts("az1-a", 1, NOW, {"success": {0: 5}}), counts("az1-a", 1, NOW, {"success": {0: 7}}, boot="b2")], at=NOW
    )
    assert totals(storage) == expected("az1-a", NOW, {"success": {0: 5}}) + expected(
        "az1-a", NOW, {"success": {0: 7}}, shift=1
    )
    storage.close()


def test_two_numbers_of_one_series_add_up(tmp_path: Path) -> None:
    """A sender that gives one series two numbers loses nothing."""
    storage = open_storage(tmp_path)
    twice = names("az1-a", [0, 1], shift=0), names("az1-a", [2, 3], shift=-2)
    assert [type(a) for a in storage.apply(twice, at=NOW)] == [RegisteredFrame, RegisteredFrame]
    storage.apply([counts("az1-a", 1, NOW, {"success": {0: 5, 2: 7}})], at=NOW)
    assert totals(storage) == expected("az1-a", NOW, {"success": {0: 12}})
    storage.close()


def test_damage_is_reported_and_a_torn_tail_is_cut(tmp_path: Path) -> None:
    """A flipped byte in a record that was durable stops the start with the file's name; the same in the last group does not."""
    storage = open_storage(tmp_path)
    storage.apply([names("az1-a", range(4))], at=NOW)
    storage.apply([counts("az1-a", 1, NOW, {"success": {0: 5}})], at=NOW)
    before = totals(storage)
    size = storage.log.size
    storage.apply([counts("az1-a", 2, NOW, {"success": {0: 9}})], at=NOW)
    storage.close()
    path = storage.log.segments[-1].path
    whole = path.read_bytes()
    path.write_bytes(whole[:size] + bytes([whole[size]]) + b"\xff" + whole[size + 2 :])
    storage = open_storage(tmp_path)
    assert totals(storage) == before
    storage.close()
    path.write_bytes(whole[: size - 20] + b"\xff" + whole[size - 19 :])
    with pytest.raises(LedgerError, match=path.name):
        open_storage(tmp_path)


@pytest.mark.parametrize("cut", range(1, 400, 23))
def test_a_log_cut_anywhere_holds_whole_batches_only(tmp_path: Path, cut: int) -> None:
    """However much of the end is missing: each batch is there as a whole or not at all, oldest first."""
    storage = open_storage(tmp_path)
    storage.apply([names("az1-a", range(4))], at=NOW)
    ends, wanted = [storage.log.size], [totals(storage)]
    for n in range(1, 4):
        storage.apply([counts("az1-a", n, NOW, {"success": {0: n, 1: 1}})], at=NOW)
        ends.append(storage.log.size)
        wanted.append(totals(storage))
    storage.close()
    path = storage.log.segments[-1].path
    left = max(ends[-1] - cut, ends[0])
    os.truncate(path, left)
    storage = open_storage(tmp_path)
    assert totals(storage) == wanted[sum(end <= left for end in ends) - 1]
    storage.close()


def test_a_sealed_interval_answers_like_an_open_one(tmp_path: Path) -> None:
    """The same rows before and after sealing, version 0 and 1; late counts make version 2 and leave version 1's file alone."""
    storage = open_storage(tmp_path)
    storage.apply([names("az1-a", range(8))], at=NOW)
    storage.apply(
        [counts("az1-a", 1, NOW, {"success": {2: 5, 3: 1}, "server_fault": {3: 2}, "bucket_0": {2: 5}})], at=NOW
    )
    start = interval_of(NOW)

    def rows() -> list[Any]:
        return [
            (row.version, str(row.series.operation), dict(row.counts), sum(row.latency))
            for row in reading.read_intervals(storage, start, start + 1, "orders-1")
        ]

    wanted = [("write", {Outcome.SUCCESS: 5}, 5), ("strong_read", {Outcome.SUCCESS: 1, Outcome.SERVER_FAULT: 2}, 0)]
    assert rows() == [(0, *row) for row in wanted]
    first = storage.seal(start, *storage.begin_sealing(start))
    storage.finish_sealing(first)
    before = first.path.read_bytes()
    assert rows() == [(1, *row) for row in wanted]
    storage.apply([counts("az1-a", 2, NOW, {"success": {2: 1}})], at=NOW)
    assert rows() == [(1, *row) for row in wanted]
    storage.finish_sealing(storage.seal(start, *storage.begin_sealing(start)))
    assert rows()[0] == (2, "write", {Outcome.SUCCESS: 6}, 5)
    assert first.path.read_bytes() == before
    storage.close()


def test_totals_include_late_counts_while_their_interval_is_being_sealed(tmp_path: Path) -> None:
    storage = open_storage(tmp_path)
    storage.apply([names("az1-a", range(8))], at=NOW)
    storage.apply([counts("az1-a", 1, NOW, {"success": {2: 5}})], at=NOW)
    start = interval_of(NOW)
    storage.begin_sealing(start)
    storage.apply([counts("az1-a", 2, NOW, {"success": {2: 1}})], at=NOW)
    assert reading.read_totals(storage, start, start + 1).counts.sum() == 6
    storage.close()
