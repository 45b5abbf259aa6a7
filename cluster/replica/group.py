"""Connect one replica's Paxos state machine to its storage node's log, item table and network (shell).

The state machine, :class:`Replica`, does no I/O. :meth:`HostedGroup.step` gives it an input, and carries out the
*effects* that it returns, such as writing to disk or sending a message. An LSN is an entry's position in the log.
"""

import asyncio
import itertools
import logging
import time
from collections.abc import Callable, Iterator
from functools import partial

from cluster.contract.messages import Body, ItemRequest
from cluster.contract.store import Evaluate, Partition, Table
from cluster.replica.host import Host
from cluster.replica.metrics import GroupView
from cluster.replica.requests import Requests
from cluster.replication.membership import Members, names
from cluster.replication.messages import (
    Accepted,
    Append,
    Apply,
    ChangeMembers,
    Committed,
    Decision,
    Effect,
    Entry,
    Heartbeat,
    Input,
    NeedSnapshot,
    PeerMessage,
    Persisted,
    Propose,
    ProposeAll,
    Receive,
    Rejected,
    RoleChanged,
    Send,
    Tick,
)
from cluster.replication.replica import Replica
from cluster.replication.roles import ITEMS, LOG
from cluster.replication.watch import Watch
from cluster.storage.records import WalRecord, is_marker, split_at_markers
from cluster.storage.table import TableDamaged

logger = logging.getLogger("cluster")

WARMING_SECONDS = 5.0
"""A newly opened replica serves no eventual read until it has caught up, or this much time has passed."""


class HostedGroup:
    """This node's replica of one replication group, with its pending proposals and its request handler.

    ``evaluate`` computes what a customer's write makes of an item. ``watch``, if given, observes every step.
    """

    def __init__(
        self,
        name: str,
        *,
        table: Table,
        partition: Partition,
        replica: Replica,
        evaluate: Evaluate,
        node: Host,
        clock: Callable[[], float] = time.monotonic,
        watch: Watch | None = None,
    ) -> None:
        self.name, self.table, self.partition, self.replica = name, table, partition, replica
        self._node, self._clock, self._watch = node, clock, watch
        self._opened_at = self._heard_at = clock()
        self.kept = ITEMS
        """What it stores: the items, only the log (a log replica), or no items until they are fetched again."""
        self._warm = False
        self.stopped = False
        self._heard_committed: int | None = None
        """The commit position that a leader last announced, or None if none has been heard."""
        self._proposal_numbers: Iterator[int] = itertools.count(1)
        self._proposals: dict[int, Callable[[Decision], None]] = {}
        self._gathered: list[Propose] = []
        """The proposals for the next batch."""
        self.requests = Requests(self, evaluate=evaluate, node=node, clock=clock)
        self.cutover = self.requests.cutover
        self._effect_handlers: dict[type[Effect], Callable[..., None]] = {
            Append: self._append,
            Send: lambda effect: node.send(effect.to, name, effect.message),
            Apply: self._apply,
            Accepted: self._decided,
            Rejected: self._decided,
            RoleChanged: self._role_changed,
            NeedSnapshot: lambda effect: node.fetch(name, effect),
        }

    @property
    def node(self) -> str:
        """The storage node that hosts this replica."""
        return self._node.name

    # --- the replica's shell --------------------------------------------------------------------------------------------

    def step(self, event: Input) -> None:
        """Give the replica an input and carry out what it decides, in order.

        A replica whose invariants are broken stops for good: a dead replica is safer than a wrong one.
        """
        if self.stopped:
            return
        try:
            effects = self.replica.step(event, self._clock())
            if self._watch is not None:
                self._watch.stepped(self, event, effects)
            for effect in effects:
                self._effect_handlers[type(effect)](effect)
        except Exception:
            logger.exception(
                "%s %s is stopped: its replica failed on %s", self._node.name, self.name, type(event).__name__
            )
            self.close()

    def close(self) -> None:
        """Stop taking inputs. Pending proposals end as ``outcome_unknown``: the other replicas may yet commit them."""
        self.stopped = True
        for number in list(self._proposals):
            self._decided(Rejected(number, "outcome_unknown"))

    def _append(self, effect: Append) -> None:
        record = WalRecord(self.name, effect.promised, effect.committed, effect.entries)
        self._node.log.add(record, partial(self.step, Persisted(effect.token)))

    def _apply(self, effect: Apply) -> None:
        try:
            self._apply_to_table(effect.entries)
        except TableDamaged as error:
            self._node.condemn(str(error))
            return
        # Report a membership change if these entries contain one. ``config_lsn`` is where the latest took effect.
        if self.replica.config_lsn >= effect.entries[0].lsn and any(entry.members for entry in effect.entries):
            self._node.members_changed(self.name, self.replica.members)
        self._node.applied(self.name)

    def _apply_to_table(self, entries: tuple[Entry, ...]) -> None:
        """Apply committed entries to the item table.

        The *scrub* compares the replicas' items as of a special entry, a *marker*. So the entries are applied in parts
        that end at the markers, and the scrub is told of each marker before the items change again.
        """
        if self.kept is ITEMS:
            for part in split_at_markers(entries):
                self._node.items.apply(self.name, part)
                # After a snapshot the items may already be past the marker, and cannot be compared.
                if is_marker(part[-1].payload) and self._node.items.applied(self.name) == part[-1].lsn:
                    self._node.scrub.marked(self.name, part[-1].lsn)
        elif self.kept is LOG:
            self._node.items.follow(self.name, entries)  # records the log position and the members, but no items

    def has_items(self) -> None:
        """Start keeping items now that a copy has arrived, and apply the entries committed since that copy was made."""
        self.kept = ITEMS
        self._apply_to_table(self.replica.entries(self._node.items.applied(self.name) + 1, self.replica.applied_lsn))
        self.replica.hold_items(hold=True)

    def silent_seconds(self) -> float:
        """Return the time since the replica last heard from a leader of its group."""
        return self._clock() - self._heard_at

    def _decided(self, effect: Decision) -> None:
        then = self._proposals.pop(effect.proposal, None)
        if then is not None:
            then(effect)

    def _role_changed(self, effect: RoleChanged) -> None:
        logger.info("%s %s is %s: %s", self._node.name, self.name, effect.role, effect.reason)
        self.requests.forget()  # what it has cached about splits and transactions may no longer hold
        if effect.role == "leader":
            self._node.metrics.elections.inc()

    def receive(self, sender: str, message: PeerMessage) -> None:
        """Handle a message from another replica of the group."""
        if type(message) is Heartbeat or type(message) is Committed:
            self._heard_committed, self._heard_at = message.committed, self._clock()
        self.step(Receive(sender, message))

    def tick(self, at: float) -> None:
        """Run the replica's timers, if one is due."""
        if self.replica.next_wakeup(at) <= at:
            self.step(Tick())

    def view(self) -> GroupView:
        """Return a summary of its state, for metrics and ``GET /state``."""
        replica = self.replica
        return GroupView(
            group=self.name,
            table=self.table.name,
            partition=self.partition.id,
            role=replica.role,
            leader=replica.leader_hint,
            ballot=replica.ballot.number,
            committed=replica.commit_lsn,
            applied=replica.applied_lsn,
            last=replica.last_lsn,
            lag=max(0, (self._heard_committed or 0) - replica.applied_lsn),
            serving=self.leads(),
            kept=self.kept.value,
            votes=replica.votes,
            members=names(replica.members),
        )

    def leads(self) -> bool:
        """Return True if it leads under a valid lease, and has applied everything that earlier leaders committed."""
        return not self.stopped and self.replica.may_serve_strong_read(self._clock())

    def serves(self) -> bool:
        """Return True if it :meth:`leads`, and no split keeps the partition from taking requests (see ``cutover``)."""
        return self.leads() and self.cutover.is_open()

    def holds_lease(self) -> bool:
        """Return True if this replica leads under a valid lease.

        It may still be catching up with earlier leaders' commits.
        """
        return not self.stopped and self.replica.holds_lease(self._clock())

    def is_warm(self) -> bool:
        """Return True if it may serve eventual reads: it has caught up once, or was opened ``WARMING_SECONDS`` ago."""
        if not self._warm:
            heard = self._heard_committed
            caught_up = self.leads() or (heard is not None and self.replica.applied_lsn >= heard)
            self._warm = caught_up or self._clock() - self._opened_at > WARMING_SECONDS
        return self._warm

    # --- requests -------------------------------------------------------------------------------------------------------

    async def answer(self, body: ItemRequest, deadline: float) -> Body:
        """Handle a router's request. The router stops waiting at ``deadline``, on the event loop's clock."""
        return await self.requests.answer(body, deadline)

    def propose_then(self, payload: bytes, then: Callable[[Decision], None], *, must_serve: bool = True) -> None:
        """Propose ``payload`` like :meth:`propose`, and call ``then`` with the decision.

        Proposals are batched for one iteration of the event loop, or, if the node writes its log at fixed intervals,
        until shortly before the next write.
        """
        number = next(self._proposal_numbers)
        if self.stopped:
            then(Rejected(number, "not_leader"))
            return
        # ``clear`` is a cached result of ``is_open()``. Testing it first saves the call when no split is planned.
        if not self.cutover.clear and must_serve and not self.cutover.is_open():
            then(Rejected(number, "splitting"))
            return
        self._proposals[number] = then
        if not self._gathered:  # the first proposal of a batch schedules the batch
            loop = asyncio.get_running_loop()
            if wait := self._node.log.proposing_in(loop.time()):
                loop.call_later(wait, self._propose_gathered)
            else:
                loop.call_soon(self._propose_gathered)
        self._gathered.append(Propose(number, payload))

    def _propose_gathered(self) -> None:
        gathered, self._gathered = self._gathered, []
        self.step(ProposeAll(tuple(gathered)))

    async def propose(self, payload: bytes, *, must_serve: bool = True) -> Decision:
        """Propose ``payload`` for the log, and wait for the decision.

        The replica rejects it unless it :meth:`serves`. Splits and scrubs pass ``must_serve=False``, and need
        only a leader.
        """
        future, then = _future()
        self.propose_then(payload, then, must_serve=must_serve)
        return await future

    async def change_members(self, members: Members) -> Decision:
        """Propose ``members`` as the group's new membership, and wait for the decision."""
        number = next(self._proposal_numbers)
        if self.stopped:
            return Rejected(number, "not_leader")
        future, then = _future()
        self._proposals[number] = then
        self.step(ChangeMembers(number, members))
        return await future


def _future() -> tuple[asyncio.Future[Decision], Callable[[Decision], None]]:
    """Return a future for a decision, and the callback that resolves it."""
    future: asyncio.Future[Decision] = asyncio.get_running_loop().create_future()
    return future, lambda decision: None if future.done() else future.set_result(decision)
