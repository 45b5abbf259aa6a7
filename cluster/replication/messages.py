"""The messages between a group's replicas, and each replica's inputs and effects (pure).

An LSN is an entry's position in the log, and ``committed`` is the highest LSN known to be committed (*chosen*, in
Paxos). The *shell* is the storage node's code that does a replica's I/O, such as writing the write-ahead log (WAL).
It calls::

    replica.step(input, at) -> list[Effect]

``at`` is monotonic seconds of the node. The shell carries effects out in order: an :class:`Append` is written and fsynced
(many at once: group commit), then the shell steps the replica with :class:`Persisted`; a :class:`Send` goes to another node;
an :class:`Apply` changes the item table; :class:`Accepted` and :class:`Rejected` answer proposals.

Nothing here can ever be part of a cycle of references, so the garbage collector need not look at it (``gc=False``).
"""

import msgspec

from cluster.replication.membership import Member, Members


class Ballot(msgspec.Struct, frozen=True, order=True, array_like=True, gc=False):
    """A leader's number: higher wins; the node name breaks ties."""

    number: int
    node: str


NO_BALLOT = Ballot(0, "")


class Entry(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True, gc=False):
    """One log record of a group. ``payload`` is opaque to replication; b"" fills a hole.

    ``members``: from this LSN's commit on, the group consists of these (``payload`` is empty then).
    """

    lsn: int
    ballot: Ballot
    payload: bytes
    members: Members | None = None


class Message(msgspec.Struct, frozen=True, tag=True, array_like=True, gc=False):
    """Base of everything that replicas of one group send to each other."""


# --- what replicas say to each other ------------------------------------------------------------------------------------


class Heartbeat(Message, frozen=True):
    """The leader asks to renew its lease. ``sent_at`` is on its own clock, and ``last`` is the last LSN in its log."""

    ballot: Ballot
    sent_at: float
    committed: int
    last: int


class Committed(Message, frozen=True):
    """The leader's new commit position, sent at once to keep eventual reads fresh. It has no reply, and may be lost."""

    ballot: Ballot
    committed: int


class HeartbeatReply(Message, frozen=True):
    """A follower grants the lease, and echoes the heartbeat's ``sent_at``.

    ``holds_items`` is False if the sender cannot lead, because it is a log replica or its items are being rebuilt.
    :class:`AcceptReply` explains ``received``, ``stored`` and ``born``.
    """

    ballot: Ballot
    sent_at: float
    received: int
    stored: int
    holds_items: bool = True
    born: int = 0


class Accept(Message, frozen=True):
    """Paxos phase 2a for consecutive entries, the first at ``first``.

    ``reproposed_to`` is the last LSN that the leader inherited from earlier leaders. None of their entries above it
    was chosen, so the follower may drop those.
    """

    ballot: Ballot
    first: int
    entries: tuple[Entry, ...]
    committed: int
    reproposed_to: int


class AcceptReply(Message, frozen=True):
    """Phase 2b: the follower's log matches the leader's up to ``received``, and is on disk up to ``stored``.

    ``gap`` requests the entries after ``received`` again. ``born`` is the sender's incarnation (:class:`Recovered`).
    """

    ballot: Ballot
    received: int
    stored: int
    gap: bool = False
    born: int = 0


class Outdated(Message, frozen=True):
    """To a leader: ``ballot`` is rejected, because ``promised`` is higher."""

    ballot: Ballot
    promised: Ballot


class LogGone(Message, frozen=True):
    """To a follower: the log that it needs is truncated; a snapshot up to ``committed`` is needed.

    A log replica needs no items: it skips to ``first``, where the leader's log begins, and adopts ``members``.
    ``below`` is the ballot of the entry before ``first``, if known. A follower that holds that entry needs no snapshot.
    """

    ballot: Ballot
    committed: int
    first: int = 1
    members: Members = ()
    below: Ballot = NO_BALLOT


class Chosen(Message, frozen=True):
    """Consecutive committed entries for a candidate that is behind. They are final, whatever their ballot."""

    entries: tuple[Entry, ...]


class Lost(Message, frozen=True):
    """The sender has lost what it promised or stored (a new disk, a damaged WAL): it does not vote, and is to be replaced."""

    ballot: Ballot


class PeerQuery(Message, frozen=True):
    """A poll before an election: does the peer still hear the leader? The reply echoes ``asked_at``."""

    asked_at: float


class PeerAnswer(Message, frozen=True):
    """``healthy``: the answering replica hears (or is) a leader; ``empty``: it has never stored an entry."""

    asked_at: float
    healthy: bool
    empty: bool = False


class Prepare(Message, frozen=True):
    """Phase 1a: a request for a vote. The candidate has every entry up to ``committed``.

    * ``released``: the leases of all ballots up to this one were given up.
    * ``founding``: no member has ever stored an entry, so a replica without saved state may vote.
    * ``config_lsn``: the LSN of the candidate's latest membership change. Prepare goes only to members, so a receiver
      that has not seen that change yet knows that it may vote.
    """

    ballot: Ballot
    committed: int
    last: int
    released: Ballot
    founding: bool = False
    config_lsn: int = 0


class Promise(Message, frozen=True):
    """Phase 1b: a vote, with all the ``entries`` that the voter holds above the candidate's commit position.

    ``committed`` is the voter's own commit position, so the entries up to it are final. ``lease_remaining`` is always
    0, because a replica does not vote while it grants a lease to another leader.
    """

    ballot: Ballot
    committed: int
    entries: tuple[Entry, ...]
    lease_remaining: float = 0.0


class Refusal(Message, frozen=True):
    """The voter refuses to promise ``ballot``, for one of the following reasons.

    * ``lease``: it has granted a lease that lasts ``lease_remaining`` more seconds. ``healthy`` is True if it still
      hears a leader.
    * ``higher_ballot``: it has already promised the higher ballot ``promised``.
    * ``behind``: the candidate lacks too much of the log, so the voter should lead instead.
    * ``log_gone``: the candidate lacks too much of the log, but the voter cannot lead.
    """

    ballot: Ballot
    promised: Ballot
    reason: str
    lease_remaining: float = 0.0
    healthy: bool = False


class Resign(Message, frozen=True):
    """The leader of ``ballot`` has given up its lease; ``successor`` should campaign at once."""

    ballot: Ballot
    successor: str | None = None


PeerMessage = (
    Heartbeat
    | HeartbeatReply
    | Committed
    | Accept
    | AcceptReply
    | Outdated
    | LogGone
    | Chosen
    | Lost
    | PeerQuery
    | PeerAnswer
    | Prepare
    | Promise
    | Refusal
    | Resign
)
"""Everything that may be in a Send or a Receive: the type to decode."""


# --- inputs -------------------------------------------------------------------------------------------------------------


class Tick(msgspec.Struct, frozen=True, gc=False):
    """Time has passed."""


class Receive(msgspec.Struct, frozen=True, gc=False):
    """A message has arrived from the replica on ``sender``."""

    sender: str
    message: Message


class Propose(msgspec.Struct, frozen=True, gc=False):
    """The shell wants ``payload`` in the log; answered by Accepted or Rejected with the same ``proposal``."""

    proposal: int
    payload: bytes


class ProposeAll(msgspec.Struct, frozen=True, gc=False):
    """Proposals that came together: one Append and one message to each follower serve them all."""

    proposals: tuple[Propose, ...]


class Persisted(msgspec.Struct, frozen=True, gc=False):
    """The Append with this ``token`` is fsynced, and so is every earlier one of this group."""

    token: int


class HandOver(msgspec.Struct, frozen=True, gc=False):
    """Give leadership to ``successor`` in a planned way: no lease wait."""

    successor: str


class SnapshotInstalled(msgspec.Struct, frozen=True, gc=False):
    """The items of the partition up to ``lsn`` (from NeedSnapshot's source) are in the table, durably; ``members`` as of then.

    A log replica skips to ``lsn`` in the same way, with nothing in the table.
    """

    lsn: int
    members: Members = ()


class Teach(msgspec.Struct, frozen=True, gc=False):
    """To a leader: add ``member`` as a learner, which receives the log but does not vote yet.

    Only replies from the incarnation ``born`` count (:class:`Recovered`).
    """

    member: Member
    born: int = 0


class StopTeaching(msgspec.Struct, frozen=True, gc=False):
    """To a leader: ``node`` is not going to be a member."""

    node: str


class ChangeMembers(msgspec.Struct, frozen=True, gc=False):
    """To a leader: the group shall consist of ``members``, which differ from the current ones by one member.

    It is answered like a Propose.
    """

    proposal: int
    members: Members


type Input = (
    Tick
    | Receive
    | Propose
    | ProposeAll
    | Persisted
    | HandOver
    | SnapshotInstalled
    | Teach
    | StopTeaching
    | ChangeMembers
)


class Recovered(msgspec.Struct, frozen=True, gc=False):
    """The state that a restarted node found on its disk.

    * ``promised`` and ``committed`` are those of the last Append in the WAL.
    * ``entries``, if any, are consecutive from ``first_lsn``, which is at most ``applied`` + 1. Those up to ``applied``
      are known to be the ones that were applied.
    * ``applied`` is the LSN that the item table has durably reached.
    * ``members`` is the membership at that point, committed at ``config_lsn``. Empty means the group's first members.
    * ``born`` identifies the replica's *incarnation*: it is the ``config_lsn`` when the replica was created, or 0 if it
      was created with its group. A node that is removed and added again is a new incarnation.
    * ``below`` is the ballot of the entry before ``first_lsn``, if known.
    """

    promised: Ballot
    committed: int
    entries: tuple[Entry, ...]
    first_lsn: int = 1
    applied: int = 0
    members: Members = ()
    config_lsn: int = 0
    born: int = 0
    below: Ballot = NO_BALLOT


# --- effects ------------------------------------------------------------------------------------------------------------


class Append(msgspec.Struct, frozen=True, gc=False):
    """Write the promised ballot, the commit position and any ``entries`` to the WAL, and fsync.

    The entries replace all stored ones with the same or a higher LSN.
    """

    token: int
    promised: Ballot
    committed: int
    entries: tuple[Entry, ...] = ()


class Send(msgspec.Struct, frozen=True, gc=False):
    """Send to the replica of this group on node ``to``; may be lost, reordered or doubled."""

    to: str
    message: Message


class Apply(msgspec.Struct, frozen=True, gc=False):
    """These entries are committed: apply them, in order, once."""

    entries: tuple[Entry, ...]


class Accepted(msgspec.Struct, frozen=True, gc=False):
    """The proposal is committed (durable in a quorum) at ``lsn`` and was in an Apply before this effect."""

    proposal: int
    lsn: int


class Rejected(msgspec.Struct, frozen=True, gc=False):
    """The proposal was not accepted here.

    If ``reason`` is ``outcome_unknown``, leadership was lost meanwhile, and the next leader may still commit it.
    It was certainly not written after ``not_leader``, ``waiting_for_lease``, ``handing_over``, ``overloaded``,
    ``invalid_change``, ``change_pending`` or ``splitting``. ``leader`` is the presumed leader, if any.
    """

    proposal: int
    reason: str
    leader: str | None = None


class RoleChanged(msgspec.Struct, frozen=True, gc=False):
    """For logs and metrics: the replica's role (follower, candidate, leader), its ballot, and the reason by name."""

    role: str
    ballot: Ballot
    reason: str


class NeedSnapshot(msgspec.Struct, frozen=True, gc=False):
    """This follower is behind the leader's log: fetch the partition's items up to ``lsn`` from ``source``.

    ``members``: given to a log replica, which fetches nothing and begins after ``lsn``.
    """

    source: str
    lsn: int
    members: Members | None = None


type Decision = Accepted | Rejected
type Effect = Append | Send | Apply | Accepted | Rejected | RoleChanged | NeedSnapshot
