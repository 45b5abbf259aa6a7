"""Recovery of a node's files after crashes at seeded random steps."""

import random

import apsw
import pytest

from cluster.replication.messages import Ballot, Entry
from cluster.storage.records import WalRecord, replay
from cluster.storage.table import ItemTable
from cluster.storage.wal import Wal
from fivenines.practice.simulated_store.disk import SimulatedDisk
from tests.cluster.storage.storage_world import BALLOT, GROUP, got, put, table

KEYS = 40


class LogHistory:
    """The runs of one log, and what was acknowledged in them: the last LSN and the promise of each group."""

    def __init__(self, seed):
        self.draw = random.Random(seed)
        self.disk = SimulatedDisk("n", None, random.Random(seed))
        self.last, self.promised, self.kept_after = {}, {}, {}
        self.next = {"g": 1, "h": 1}
        self.ballots = 0

    def live(self):
        """Open it, compare, write until the disk gives out, lose power."""
        wal = Wal(self.disk)
        recovery = wal.recover()
        assert (recovery.lost, recovery.notes) == (frozenset(), ())
        wal.settle(())
        self._compare(replay(recovery.records))
        self.disk.fail_after(self.draw.choice([None, self.draw.randrange(80), self.draw.randrange(300)]))
        try:
            for _ in range(self.draw.randrange(60)):
                self._step(wal)
        except OSError:
            pass
        self.disk.fail_after(None)
        self.disk.power_off()
        self.disk.close()

    def _compare(self, logs):
        for group, last in self.last.items():
            log = logs[group]
            assert log.promised.number >= self.promised[group]
            for lsn in range(self.kept_after.get(group, 0) + 1, last + 1):
                assert log.entries[lsn].payload == b"%s %d" % (group.encode(), lsn)
            self.next[group] = max((last, *log.entries)) + 1

    def _step(self, wal):
        batch = [self._record(group) for group in ("g", "h") if group == "g" or self.draw.random() < 0.2]
        wal.append(batch)
        for record in batch:
            self.last[record.group] = record.committed + len(record.entries)
            self.promised[record.group] = record.promised.number
            self.next[record.group] = self.last[record.group] + 1
        if self.draw.random() < 0.1:
            wal.seal()
        if self.draw.random() < 0.15:
            for group, last in self.last.items():
                kept = self.draw.randint(0, 30) if group == "g" else 40
                self.kept_after[group] = max(self.kept_after.get(group, 0), last - kept)
            wal.compact(self.kept_after)

    def _record(self, group):
        self.ballots += 1
        first = self.next[group]
        lsns = range(first, first + self.draw.randint(0, 3))
        entries = tuple(Entry(lsn, BALLOT, b"%s %d" % (group.encode(), lsn)) for lsn in lsns)
        return WalRecord(group, Ballot(self.ballots, "x"), first - 1, entries)


@pytest.mark.slow
@pytest.mark.parametrize("first", range(0, 150, 50))
def test_a_log_keeps_what_it_acknowledged_through_any_crash(monkeypatch, first):
    """Every needed promise and entry is there after the restart, and no crash is mistaken for damage."""
    for seed in range(first, first + 50):
        history = LogHistory(seed)
        monkeypatch.setattr("cluster.storage.wal.SEGMENT_BYTES", history.draw.choice([300, 1000, 5000]))
        monkeypatch.setattr("cluster.storage.wal.MOVE_BYTES", history.draw.choice([2000, 6000]))
        for _ in range(history.draw.randint(1, 6)):
            history.live()


class TableHistory:
    """The runs of one item table.

    ``states`` has the items as of each LSN, and ``durable`` the LSN that must not be lost.
    """

    def __init__(self, seed):
        self.draw = random.Random(seed)
        self.disk = SimulatedDisk("n", None, random.Random(seed))
        self.states = {0: {}}
        self.durable = 0

    def live(self):
        """Open it, compare, write until the disk gives out, lose power."""
        items = ItemTable(self.disk)
        assert items.set_aside is None
        if GROUP not in items.groups():
            assert not self.durable
            items.host(GROUP, table())
            items.make_durable()
        applied = items.applied(GROUP)
        assert applied >= self.durable
        for key in range(KEYS):
            assert got(items, b"%d" % key) == self.states[applied].get(key)
        assert items.verify_pages()[0] == set()
        self.disk.fail_after(self.draw.choice([None, self.draw.randrange(60), self.draw.randrange(300)]))
        try:
            for lsn in range(applied + 1, applied + 1 + self.draw.randrange(150)):
                self._step(items, lsn)
        except OSError, apsw.Error:
            pass
        self.disk.fail_after(None)
        self.disk.power_off()
        items.close(crash=True)
        self.disk.close()

    def _step(self, items, lsn):
        key, body = self.draw.randrange(KEYS), b"%d " % lsn * self.draw.randint(1, 300)
        self.states[lsn] = {**self.states[lsn - 1], key: body}
        put(items, lsn, b"%d" % key, body=body)
        chance = self.draw.random()
        if chance < 0.2:
            items.commit()
        if chance < 0.07:
            items.make_durable()
            self.durable = lsn
        if chance < 0.04:
            items.checkpoint()


# Seeds below 10,000 that have found something: torn marks and headers of SQLite's log, met again in a later life.
@pytest.mark.slow
@pytest.mark.parametrize("seeds", [(1603, 1617, 2335, 3003, 4112), range(40), range(40, 80)], ids=["found", "0", "40"])
def test_a_table_keeps_what_was_durable_through_any_crash(seeds):
    """After each restart the items are those of one LSN, at or after the durable one.

    No crash is mistaken for damage.
    """
    for seed in seeds:
        history = TableHistory(seed)
        for _ in range(history.draw.randint(1, 5)):
            history.live()
