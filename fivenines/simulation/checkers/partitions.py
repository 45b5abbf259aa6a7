"""Partitions tile the ring, and a split neither loses nor doubles a row (pure)."""

from collections.abc import Callable, Sequence

from cluster.config.topology import RING_END
from cluster.contract.messages import Position
from cluster.contract.store import Partition
from cluster.control import lineage
from cluster.replication.messages import Entry
from cluster.storage import split_rows
from cluster.storage.records import changes_of
from fivenines.simulation.checkers.verdict import Verdict


def tiles(partitions: Sequence[Partition]) -> bool:
    """Whether each position of the ring is in exactly one of them, in order."""
    edges = [0, *(partition.end for partition in partitions)]
    return edges == [*(partition.start for partition in partitions), RING_END] and edges == sorted(set(edges))


class Succession:
    """Follows every group's chosen entries with a model of its rows, apart from any replica's storage."""

    def __init__(self, verdict: Verdict, now: Callable[[], float]) -> None:
        self._verdict, self._now = verdict, now
        self._lsn: dict[str, int] = {}
        self._rows: dict[str, dict[Position, bytes]] = {}
        self._sealed: dict[str, dict[Position, bytes]] = {}
        self._inherited: dict[str, dict[Position, bytes]] = {}

    def applied(self, group: str, entry: Entry) -> None:
        """A replica applies the entry; only the first one counts."""
        if entry.lsn <= self._lsn.get(group, 0):
            return
        self._lsn[group], rows, marks = entry.lsn, self._rows.setdefault(group, {}), []
        for change in changes_of(entry.payload):
            place = (change.hash, change.partition_key, change.sort_key)
            if not split_rows.is_copied(place):
                marks.append(change.body)
            elif change.body is None:
                rows.pop(place, None)
            else:
                rows[place] = change.body
        if (split_rows.SEALED in marks or group in self._sealed) and self._sealed.setdefault(group, dict(rows)) != rows:
            self._break(f"{group} changes a row at LSN {entry.lsn}, after its seal")
        if split_rows.OPEN in marks and group not in self._inherited:
            self._inherited[group] = dict(rows)
            self._opened(group)

    def _opened(self, child: str) -> None:
        parent = lineage.parent_id(child)
        if parent is None or parent not in self._sealed:
            self._break(f"{child} serves, but its parent is not sealed")
            return
        lower, upper = (self._inherited.get(parent + half) for half in lineage.HALVES)
        if lower is None or upper is None:
            return
        found, wanted = sorted(lower.items()) + sorted(upper.items()), sorted(self._sealed[parent].items())
        if found != wanted:
            wrong = sorted({*found} ^ {*wanted})
            self._break(f"{parent} had {len(wanted)} rows, its children have {len(found)}; different: {wrong}")

    def _break(self, text: str) -> None:
        self._verdict.breaks("split_keeps_rows", self._now(), text)
