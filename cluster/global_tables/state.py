"""A region's state of one item of a global table, and how writes and steps change it (pure)."""

import msgspec
from msgspec.structs import replace

from cluster.contract.regions import Accept, Compare, Copy, Merge, Peek, Prepare, Result, Shipped, Step, Version
from cluster.contract.store import Replication


class Acceptor(msgspec.Struct, frozen=True, array_like=True):
    """The region's part in a round of consensus whose outcome it has not stored yet."""

    promised: Version = Version()
    accepted: Copy = Copy()


class State(msgspec.Struct, frozen=True):
    """``outbox``: by region that may lack the copy, the UTC seconds of the oldest write that it has not confirmed."""

    copy: Copy
    outbox: dict[str, float]
    acceptor: Acceptor = Acceptor()


def written(state: State, body: bytes | None, replication: Replication, at: float) -> State:
    """After a customer's write to an eventual table."""
    copy = Copy.of(state.copy.version.successor(at, replication.region), body)
    return State(copy, dict.fromkeys(replication.others, at) | state.outbox)


def supersedes(new: Copy, old: Copy) -> bool:
    """The last writer wins, and a sound copy replaces a damaged one."""
    return new.version > old.version or (new.version == old.version and not old.sound)


def apply(state: State, step: Step, replication: Replication, at: float) -> tuple[State, Result]:
    """The state after a step, and the answer to give once that is durable."""
    promised = max(state.acceptor.promised, state.copy.version)
    shown = Result(version=promised, stored=state.copy, accepted=state.acceptor.accepted)
    match step:
        case Merge() if step.copy.sound:
            return _merged(state, step, replication, at), Result()
        case Shipped():
            return _shipped(state, step), Result()
        case Compare():
            return state, Result(state.copy.sound, state.copy.version)
        case Peek():
            return state, shown
        # Strictly higher: of two proposers with the same ballot, at most one gets a majority.
        case Prepare() if step.ballot > promised:
            return replace(state, acceptor=Acceptor(step.ballot, state.acceptor.accepted)), shown
        case Accept() if step.copy.version >= promised:
            stored = step.copy.version == state.copy.version
            return state if stored else replace(state, acceptor=Acceptor(step.copy.version, step.copy)), Result()
    return state, Result(ok=False, version=promised)


def _merged(state: State, step: Merge, replication: Replication, at: float) -> State:
    outbox = dict.fromkeys(replication.others, at) | state.outbox if step.ships else state.outbox
    if not supersedes(step.copy, state.copy):
        return replace(state, outbox=outbox)
    return State(step.copy, outbox, state.acceptor if state.acceptor.promised > step.copy.version else Acceptor())


def _shipped(state: State, step: Shipped) -> State:
    outbox = dict(state.outbox)
    if outbox.pop(step.region, None) is not None and state.copy.version != step.version:
        outbox[step.region] = step.at
    return replace(state, outbox=outbox)
