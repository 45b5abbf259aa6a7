"""Who of several judgements may speak: a lease for each name, kept here because nobody judges without a collector (pure).

A lease is granted to one holder for some seconds, again and again. Each new holder gets a higher epoch. Nothing is stored: a
collector that has just started does not know who holds a lease, so for as long as one may last it grants none, except to
whoever still holds one and says so with its epoch.

An alarm engine may have the read token only, and other readers must not stop its pages. So leases are kept apart by
:class:`Claim`: a request never touches the lease of another claim, and gets none while a higher claim holds the name.
"""

from dataclasses import dataclass

SECONDS_MOST = 15.0
"""No lease is longer."""
NAMES_MOST = 64


@dataclass(frozen=True, slots=True)
class Grant:
    """The answer. ``seconds``: how long the lease lasts, or how long somebody else's may still last."""

    granted: bool
    holder: str
    epoch: int
    seconds: float


@dataclass(frozen=True, slots=True)
class Claim:
    """What an asker has shown: the right to write, or else perhaps a key that only its pair knows."""

    may_write: bool
    key: str = ""

    def outranks(self, other: "Claim") -> bool:
        """Writers come first, then readers with a key."""
        return (self.may_write, bool(self.key)) > (other.may_write, bool(other.key))


WRITER = Claim(may_write=True)


@dataclass(slots=True)
class _Held:
    holder: str
    epoch: int
    until: float


class Leases:
    """All leases. Times are monotonic; ``wall`` is UTC, so that epochs grow over restarts."""

    def __init__(self, started_at: float) -> None:
        self._settled_at = started_at + SECONDS_MOST
        self._held: dict[tuple[str, Claim], _Held] = {}

    def ask(
        self, name: str, holder: str, *, seconds: float, epoch: int, at: float, wall: float, claim: Claim = WRITER
    ) -> Grant:
        """Asks for the lease, or for more of it; ``epoch``: of the lease that the asker still holds, else 0."""
        seconds = min(seconds, SECONDS_MOST)
        for (other_name, other_claim), other in self._held.items():
            if other_name == name and other.until > at and other_claim.outranks(claim):
                return Grant(False, other.holder, other.epoch, other.until - at)
        held = self._held.get((name, claim))
        if held is not None and held.until > at:
            if held.holder != holder:
                return Grant(False, held.holder, held.epoch, held.until - at)
            held.until = at + seconds
            return Grant(True, holder, held.epoch, seconds)
        last = 0 if held is None else held.epoch
        if not epoch and at < self._settled_at and held is None:
            return Grant(False, "", 0, self._settled_at - at)
        new = epoch if epoch and epoch >= last else max(last + 1, int(wall * 1000))
        if held is not None or self._has_room(claim, at):
            self._held[name, claim] = _Held(holder, new, at + seconds)
        elif (
            not claim.key
        ):  # a pair is not refused because other readers took the room: a page twice is better than none
            return Grant(False, "", 0, SECONDS_MOST)
        return Grant(True, holder, new, seconds)

    def _has_room(self, claim: Claim, at: float) -> bool:
        """Readers and writers each have their own room. Leases that ended a while ago are forgotten when it is short."""
        if len(self._held) >= NAMES_MOST:
            self._held = {key: held for key, held in self._held.items() if held.until + SECONDS_MOST > at}
        return sum(other.may_write == claim.may_write for _, other in self._held) < NAMES_MOST

    def release(self, name: str, holder: str, at: float, claim: Claim = WRITER) -> None:
        """Its holder does not need it any more."""
        held = self._held.get((name, claim))
        if held is not None and held.holder == holder:
            held.until = at
