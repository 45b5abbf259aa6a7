"""Helpers that open, drain and kill a spool, and a ledger that counts its batches."""

from collections import Counter

from canary.reporting.backlog import BoundBatch
from canary.reporting.counts import BatchContent
from canary.reporting.spool import Spool
from canary.reporting.spool_files import DiskStorage

STREAMS = ("a", "b")


def probe_count(content: BatchContent) -> int:
    """Return the number of probes in a batch."""
    return sum(sum(r.counts.values()) for r in content.readings) + sum(u.count for u in content.unobserved)


class Ledger:
    """A collector that counts each identity once."""

    def __init__(self) -> None:
        self.batches: dict[tuple[str, str, int], int] = {}
        self.seconds: Counter[int] = Counter()

    def take(self, bound: BoundBatch) -> None:
        """Count what was not counted before."""
        batch = bound.batch
        identity = (batch.host, batch.boot, batch.sequence)
        if identity not in self.batches:
            self.batches[identity] = probe_count(BatchContent(batch.readings, batch.unobserved))
            self.seconds.update({r.at: sum(r.counts.values()) for r in batch.readings})

    def has_no_holes(self) -> bool:
        """Whether each stream's numbers are 1, 2, 3, …."""
        boots: dict[str, list[int]] = {}
        for _, boot, sequence in self.batches:
            boots.setdefault(boot, []).append(sequence)
        return all(sorted(numbers) == list(range(1, len(numbers) + 1)) for numbers in boots.values())


def kill(storage: DiskStorage) -> None:
    """As kill -9 leaves it: only the lock is gone."""
    storage._lock.close()


def start_spool(storage: DiskStorage, boot: str, streams: tuple[str, ...] = STREAMS) -> Spool:
    return Spool("h", "z", boot, streams, storage=storage, earlier=storage.earlier)


def drain(spool: Spool, ledgers: dict[str, Ledger], now: float) -> None:
    """Everybody answers until there is nothing left."""
    for _ in range(10_000):
        bounds = [(i, spool.next(now, i)) for i in range(len(spool.streams))]
        if not any(bound for _, bound in bounds):
            break
        for stream, bound in bounds:
            if bound is not None:
                ledgers[bound.stream].take(bound)
                spool.acknowledge(stream)
    assert len(spool) == 0
