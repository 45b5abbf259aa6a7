"""Named leases that decide which of several redundant alarm engines may send notifications (pure).

The collector grants the leases, because every alarm engine depends on a collector anyway. A lease is granted to one
holder for some seconds and renewed repeatedly. Each new holder gets a higher number, its *epoch*.

Leases are not stored on disk, so a collector that has just started does not know who holds one. It therefore grants no
new lease until any earlier one must have expired. During that time, a current holder can still renew by presenting its
epoch.

An alarm engine may have only the read token, and other users of that token must not be able to block its notifications.
So each set of credentials (:class:`Claim`) has its own lease under a name. A request never changes the lease of other
credentials, and is denied while higher-ranking credentials hold that name.
"""

from dataclasses import dataclass

LEASE_SECONDS_MAX = 15.0
"""The longest duration of a lease."""
NAMES_MAX = 64


@dataclass(frozen=True, slots=True)
class Grant:
    """The response to a lease request.

    If the lease is granted, ``seconds`` is its duration. If it is denied, ``seconds`` is how long another holder may
    still have it.
    """

    granted: bool
    holder: str
    epoch: int
    seconds: float


@dataclass(frozen=True, slots=True)
class Claim:
    """A requester's credentials: write access or, failing that, an optional secret ``key``.

    The key is shared only by the alarm engines that stand in for each other.
    """

    may_write: bool
    key: str = ""

    def outranks(self, other: Claim) -> bool:
        """Return whether this claim has priority: writers come first, then readers with a key."""
        return (self.may_write, bool(self.key)) > (other.may_write, bool(other.key))


WRITER = Claim(may_write=True)


@dataclass(slots=True)
class _HeldLease:
    holder: str
    epoch: int
    until: float


class Leases:
    """The table of all leases.

    Times are monotonic, except ``wall`` (UTC), which keeps epochs growing across restarts.
    """

    def __init__(self, started_at: float) -> None:
        self._startup_wait_ends_at = started_at + LEASE_SECONDS_MAX
        self._held: dict[tuple[str, Claim], _HeldLease] = {}

    def acquire(
        self, name: str, holder: str, *, seconds: float, epoch: int, at: float, wall: float, claim: Claim = WRITER
    ) -> Grant:
        """Acquire or renew a lease; ``epoch`` is that of the lease which the requester still holds, else 0."""
        seconds = min(seconds, LEASE_SECONDS_MAX)

        # Higher-ranking credentials hold this name.
        for (other_name, other_claim), other in self._held.items():
            if other_name == name and other.until > at and other_claim.outranks(claim):
                return Grant(False, other.holder, other.epoch, other.until - at)

        # The lease of these credentials is running, so only its holder may renew it.
        held = self._held.get((name, claim))
        if held is not None and held.until > at:
            if held.holder != holder:
                return Grant(False, held.holder, held.epoch, held.until - at)
            held.until = at + seconds
            return Grant(True, holder, held.epoch, seconds)

        # The collector has just started, and somebody else may still hold a lease from before.
        if not epoch and at < self._startup_wait_ends_at and held is None:
            return Grant(granted=False, holder="", epoch=0, seconds=self._startup_wait_ends_at - at)

        # A holder keeps its epoch across a restart of the collector, unless a higher one has been granted since.
        last_epoch = 0 if held is None else held.epoch
        new_epoch = epoch if epoch and epoch >= last_epoch else max(last_epoch + 1, int(wall * 1000))
        if held is not None or self._has_capacity(claim, at):
            self._held[name, claim] = _HeldLease(holder, new_epoch, at + seconds)
        elif not claim.key:
            return Grant(granted=False, holder="", epoch=0, seconds=LEASE_SECONDS_MAX)
        # If other readers have filled the table, a reader with a key gets its lease without an entry there. Two engines
        # may then both send, but a duplicate page is better than none.
        return Grant(True, holder, new_epoch, seconds)

    def _has_capacity(self, claim: Claim, at: float) -> bool:
        """Return whether another lease fits; readers and writers have separate quotas.

        Drops long-expired leases if full.
        """
        if len(self._held) >= NAMES_MAX:
            self._held = {key: held for key, held in self._held.items() if held.until + LEASE_SECONDS_MAX > at}
        return sum(other.may_write == claim.may_write for _, other in self._held) < NAMES_MAX

    def release(self, name: str, holder: str, at: float, claim: Claim = WRITER) -> None:
        """End the lease now, if ``holder`` holds it."""
        held = self._held.get((name, claim))
        if held is not None and held.holder == holder:
            held.until = at
