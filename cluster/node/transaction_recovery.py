"""Finish the transactions whose coordinator has failed, and delete expired transaction records (shell).

An *intent* is a prepared write that locks its item. A transaction's *record*, stored under the client's token, says
whether it committed. Each partition's leader looks for overdue intents, and applies or drops them as the record says.

An *attempt* is one try at a transaction. A :class:`Vote` identifies one of its intents, by the table, the item's key
hash and a *stamp*: the id that the leader gave to the intent when it prepared it. A committed record lists the votes of
the intents to apply.
"""

import asyncio
import contextlib
from collections.abc import Iterator, Mapping

import apsw

from cluster.contract.messages import Position
from cluster.contract.store import StoreError, Table
from cluster.contract.transactions import Attempt, Vote
from cluster.replica.group import HostedGroup
from cluster.replica.host import Host
from cluster.replica.participant import NotLogged
from cluster.routing.coordinator import Coordinator
from cluster.routing.leaders import Leaders
from cluster.storage.table import CorruptItem, TableDamaged
from cluster.transactions import intents, records
from cluster.transport.hub import Hub

ASK_SECONDS = 1.5
EXPIRED_AT_ONCE = 500
"""The most records that one partition deletes in one round."""


class TransactionRecovery:
    """Recovers transactions on one node, which calls :meth:`look` every second."""

    def __init__(self, node: Host, *, hub: Hub, groups: Mapping[str, HostedGroup], catalogue: Table) -> None:
        self._node, self._groups = node, groups
        self.tables: tuple[Table, ...] = ()
        """The latest table definitions that the node has received."""
        self._coordinator = Coordinator(Leaders(node.name, hub=hub, patience=ASK_SECONDS).ask, self._find, catalogue)
        self._due: asyncio.Queue[HostedGroup] = asyncio.Queue()
        self._busy: set[str] = set()

    def look(self) -> None:
        """Queue a round of recovery for each serving group that may hold intents or records."""
        for name, group in self._groups.items():
            if not group.requests.participant.rows.empty and name not in self._busy and group.serves():
                self._busy.add(name)
                self._due.put_nowait(group)

    async def run(self) -> None:
        """Run a round of recovery for each queued group, until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            while True:
                tasks.create_task(self._round(await self._due.get()))

    async def _find(self, name: str) -> Table | None:
        return next((table for table in self.tables if table.name == name), None)

    async def _round(self, group: HostedGroup) -> None:
        """Delete expired records if the group is of the internal table of records, or else resolve overdue intents."""
        with self._handling_errors(group):
            if group.serves() and group.table.id == records.TABLE.id:
                expired = group.requests.participant.rows.older_than(records.TOKEN_SECONDS)[:EXPIRED_AT_ONCE]
                await asyncio.gather(*(self._expire(group, place) for place in expired))
            elif group.serves():
                await asyncio.gather(*(self._recover(group, *overdue) for overdue in self._overdue(group).items()))
        self._busy.discard(group.name)

    def _overdue(self, group: HostedGroup) -> dict[Attempt, list[Vote]]:
        rows, table = group.requests.participant.rows, group.table
        held: dict[Attempt, list[Vote]] = {}
        for place in rows.older_than(intents.OVERDUE_SECONDS):
            with self._handling_errors(group):
                if (intent := rows.read(place, intents.Intent)) is not None:
                    key_hash = place[0]
                    vote = Vote(table.name, table.id, key_hash, intent.stamp)
                    held.setdefault(intent.attempt, []).append(vote)
        return held

    async def _recover(self, group: HostedGroup, attempt: Attempt, held: list[Vote]) -> None:
        with self._handling_errors(group):
            await self._coordinator.recover(attempt, held)

    async def _expire(self, group: HostedGroup, place: Position) -> None:
        """Delete a record once all its intents are applied. An intent without a record would count as aborted."""
        participant = group.requests.participant
        with self._handling_errors(group):
            record = participant.rows.read(place, records.Record) if group.serves() else None
            # The votes are passed twice: as the intents to finish, and as those of them that committed, which is all.
            if record is not None and await self._coordinator.finish(record.attempt, record.votes, record.votes):
                await participant.expire(place, record)
            else:
                participant.rows.postpone(place)

    @contextlib.contextmanager
    def _handling_errors(self, group: HostedGroup) -> Iterator[None]:
        """Report damaged data, and ignore failures that a later round will retry."""
        try:
            with contextlib.suppress(StoreError, NotLogged, apsw.Error):
                yield
        except CorruptItem as error:
            self._node.scrub.met(group.name, error)
        except TableDamaged as error:
            self._node.condemn(str(error))
