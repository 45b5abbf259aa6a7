"""A region's state of one item of a global table, and how writes and steps change it (pure).

A *copy* is the item with its version, and is *sound* if it matches its checksum. A *step* is a request about one item
(:mod:`cluster.contract.regions`). Merge and Shipped replicate a copy, and Compare serves the scrub. Peek, Prepare and
Accept are the acceptor's side of Paxos, in which versions serve as ballots.
"""

import msgspec
from msgspec.structs import replace

from cluster.contract.regions import Accept, Compare, Copy, Merge, Peek, Prepare, Result, Shipped, Step, Version
from cluster.contract.store import Replication


class Acceptor(msgspec.Struct, frozen=True, array_like=True):
    """The region's Paxos acceptor state, for a round whose outcome it has not stored yet."""

    promised: Version = Version()
    accepted: Copy = Copy()


class State(msgspec.Struct, frozen=True):
    """Everything that a region stores about one item."""

    copy: Copy
    outbox: dict[str, float]
    """For each region that may lack the copy, the UTC seconds of the oldest write that it has not confirmed."""
    acceptor: Acceptor = Acceptor()


def written(state: State, body: bytes | None, replication: Replication, at: float) -> State:
    """Return the state after a customer's write to an eventual table."""
    copy = Copy.of(state.copy.version.successor(at, replication.region), body)
    # Every other region now lacks the copy. One that is already in the outbox keeps its earlier time.
    return State(copy, dict.fromkeys(replication.others, at) | state.outbox)


def supersedes(new: Copy, old: Copy) -> bool:
    """Return whether ``new`` replaces ``old``: the last writer wins, and an equal version repairs damage."""
    return new.version > old.version or (new.version == old.version and not old.sound)


def apply(state: State, step: Step, replication: Replication, at: float) -> tuple[State, Result]:
    """Return the state after a step, and the answer to give once that is durable."""
    # A stored version was chosen, so it rules out lower ballots as a promise does.
    promised = max(state.acceptor.promised, state.copy.version)
    current = Result(version=promised, stored=state.copy, accepted=state.acceptor.accepted)
    match step:
        case Merge() if step.copy.sound:
            return _merged(state, step, replication, at), Result()
        case Shipped():
            return _shipped(state, step), Result()
        case Compare():
            return state, Result(state.copy.sound, state.copy.version)
        case Peek():
            return state, current
        # Strictly higher: of two proposers with the same ballot, at most one gets a majority.
        case Prepare() if step.ballot > promised:
            return replace(state, acceptor=Acceptor(step.ballot, state.acceptor.accepted)), current
        case Accept() if step.copy.version >= promised:
            if step.copy.version == state.copy.version:  # already chosen and stored
                return state, Result()
            return replace(state, acceptor=Acceptor(step.copy.version, step.copy)), Result()
    # Refuse a damaged copy, or a ballot that is too low. The version tells a proposer which ballot to exceed.
    return state, Result(ok=False, version=promised)


def _merged(state: State, step: Merge, replication: Replication, at: float) -> State:
    """Store the copy if it supersedes ours. Either way, ``step.ships`` puts every other region in the outbox."""
    outbox = dict.fromkeys(replication.others, at) | state.outbox if step.ships else state.outbox
    if not supersedes(step.copy, state.copy):
        return replace(state, outbox=outbox)
    # The stored version acts as a promise too, so the acceptor state is needed only for a higher ballot.
    acceptor = state.acceptor if state.acceptor.promised > step.copy.version else Acceptor()
    return State(step.copy, outbox, acceptor)


def _shipped(state: State, step: Shipped) -> State:
    """Remove a region from the outbox, unless the item has changed since the version that the region confirmed."""
    outbox = dict(state.outbox)
    if outbox.pop(step.region, None) is not None and state.copy.version != step.version:
        # The region has every write up to ``step.at``, so the oldest one that it lacks is no older than that.
        outbox[step.region] = step.at
    return replace(state, outbox=outbox)
