"""Schedule the scrubs (comparisons of replicas) of the groups that a node leads, and keep their results (pure)."""

import zlib
from dataclasses import dataclass, field

HURRY_SHARE = 10
"""A scrub that is brought forward begins at least ``every_seconds / HURRY_SHARE`` after the previous one began."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ScrubSettings:
    """The scrub's intervals, in seconds. One scrub in ``reference_every`` also compares with the archive."""

    every_seconds: float = 60.0
    reference_every: int = 10
    pages_every_seconds: float = 300.0
    """The time between two checks of the node's own database pages and secondary indexes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupScrub:
    """The result of one scrub of a group."""

    lsn: int
    """The log position at which the replicas were compared."""
    at: float
    """When it ended, in UTC seconds."""
    seconds: float
    replicas: tuple[str, ...]
    """The replicas whose rows were compared."""
    complete: bool
    """True if all storage replicas were compared, and there is more than one."""
    reference: str
    """The comparison with the archive: ``not asked``, ``compared``, ``unavailable: …`` or ``damaged: …``."""
    mismatches: int = 0
    """The rows that were damaged or differed, plus one if the archive is damaged."""
    repaired: int = 0
    undecided: int = 0
    """The rows that were left unrepaired because no copy had a majority."""

    @property
    def clean(self) -> bool:
        """True if nothing was found to be wrong."""
        return not self.mismatches and not self.undecided


@dataclass(slots=True)
class Standing:
    """One group's entry in the schedule. Times are monotonic seconds."""

    due_at: float
    verified_at: float
    """The end of the last complete scrub, or else when this node became the leader."""
    begun_at: float = float("-inf")
    scrubs: int = 0
    last: GroupScrub | None = None


@dataclass(slots=True)
class Schedule:
    """The schedule of the groups that this node leads."""

    settings: ScrubSettings
    standings: dict[str, Standing] = field(default_factory=dict)

    def leads(self, groups: list[str], at: float) -> None:
        """Set the groups that this node leads. A hash of the name spreads their first scrubs over the interval."""
        for gone in [name for name in self.standings if name not in groups]:
            del self.standings[gone]
        for name in groups:
            if name not in self.standings:
                share = zlib.crc32(name.encode()) / 2**32
                self.standings[name] = Standing(at + share * self.settings.every_seconds, at)

    def due(self, at: float) -> str | None:
        """Return the group that has waited longest for its scrub."""
        waiting = [(standing.due_at, name) for name, standing in self.standings.items() if standing.due_at <= at]
        if not waiting:
            return None
        _due_at, name = min(waiting)
        return name

    def begins(self, name: str, at: float) -> bool:
        """Record that a scrub begins, and return whether it should also compare with the archive."""
        standing = self.standings.get(name)
        if standing is None:
            return False
        standing.begun_at, standing.due_at = at, at + self.settings.every_seconds
        standing.scrubs += 1
        # The hash of the name staggers the groups, so that they do not all read the archive in the same round.
        return (standing.scrubs + zlib.crc32(name.encode())) % self.settings.reference_every == 0

    def ended(self, name: str, found: GroupScrub, at: float) -> None:
        """Record a scrub's result. A group with repairs is scrubbed again soon."""
        standing = self.standings.get(name)
        if standing is None:
            return
        standing.last = found
        if found.complete:
            standing.verified_at = at
        if found.repaired:
            self.hurry(name, at)

    def hurry(self, name: str, at: float) -> None:
        """Bring the group's next scrub forward, after damage, a repair or an unfinished scrub."""
        standing = self.standings.get(name)
        if standing is not None:
            soon = max(at, standing.begun_at + self.settings.every_seconds / HURRY_SHARE)
            standing.due_at = min(standing.due_at, soon)

    def age(self, at: float) -> float | None:
        """Return the longest time without a complete scrub; None when nothing is led here."""
        return max((at - standing.verified_at for standing in self.standings.values()), default=None)
