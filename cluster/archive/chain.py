"""One replica's progress in archiving its group's log, with a method for each outcome of a step (pure).

The *chain* is the group's sequence of archived segments. A segment holds consecutive log entries, which are numbered by
log sequence number (LSN). To *seal* a segment is to encode and upload it, which the leader does when the segment is
full or ``seal_seconds`` old. To *verify* one is to compare it with the local log.
"""

from dataclasses import dataclass, field

from cluster.archive.backlog import Backlog, Between
from cluster.archive.decision import Limits, View

AGAIN_SECONDS = 2.0
"""The wait after the archive was unavailable."""
LOOK_AGAIN_SHARE = 0.25
"""The wait after the leader's segment was not found, as a share of ``seal_seconds``."""
CATCH_UP_SECONDS = 1.0
"""The wait after the archive was ahead of this replica."""
MISMATCH_SECONDS = 60.0
"""The wait after the archive and this replica differed. Someone may have repaired it by then."""
GAP_PATIENCE = 6.0
"""An entry that neither the archive nor this replica has counts as lost after this many times ``seal_seconds``."""


@dataclass(slots=True)
class Chain:
    """One replica's position in the chain. Times are monotonic seconds."""

    group: str
    limits: Limits
    position: int | None = None  # the last LSN that is archived and verified; None until the archive is searched
    searched: int | None = None  # the local log's first LSN when the archive was last searched
    ceiling: int | None = None
    """The first LSN of a later segment: the next seal must not reach into it."""
    found: bool = False  # True if the next segment is believed to be archived already
    stopped: bool = False  # True if truncation has stopped, because the archive is damaged or differs from the log
    gap: bool = False
    """True if the archive lacks entries that no replica seems to have."""
    not_before: float = 0.0  # no step is taken before this time
    missing_since: float | None = None  # since when neither the archive nor this replica has had the next entry
    sealed: int = 0
    """The number of segments that this replica has archived or verified. It decides when a snapshot is due."""
    backlog: Backlog = field(default_factory=Backlog)

    @property
    def archived(self) -> int:
        """The LSN up to which the log is archived and verified by this replica, and so may be truncated."""
        return self.position or 0

    def view(self, *, leads: bool, first: int, committed: int, between: Between) -> View:
        """Return the input of :func:`cluster.archive.decision.decide`.

        The local log begins at LSN ``first`` and is committed up to ``committed``. ``between(a, b)`` returns its
        entries from LSN ``a`` to ``b``.
        """
        position = self.position or 0
        # Find the LSN at which the next segment would end, and whether that segment has reached its size limits.
        end, full = self.backlog.cut(position, committed, between, self.limits)
        if self.ceiling is not None and position + 1 < self.ceiling <= end:
            end, full = self.ceiling - 1, True  # it cannot grow past the later segment, so it counts as full
        return View(
            group=self.group,
            leads=leads,
            first=first,
            committed=committed,
            position=self.position,
            cut=end,
            full=full,
            oldest_at=self.backlog.oldest_at,
            not_before=self.not_before,
            found=self.found,
            stopped=self.stopped,
            searched=self.searched,
        )

    def note(self, *, first: int, committed: int, between: Between, at: float) -> None:
        """Add the entries committed since the last round to the backlog."""
        self.backlog.note(self.position or 0, first, committed, between, at)

    def located(self, position: int, *, first: int, ceiling: int | None) -> None:
        """Continue after ``position``, the result of a search for the segment that holds LSN ``first``."""
        self.position, self.searched, self.ceiling = position, first, ceiling
        self.found, self.missing_since = False, None
        self.backlog.archived(position)

    def taken(self) -> None:
        """Record that the next segment is believed to exist already, so that the next step verifies it."""
        self.found = True

    def advanced(self, last: int) -> None:
        """Record that everything up to ``last`` is archived and verified."""
        self.position = max(self.position or 0, last)
        self.found = self.stopped = self.gap = False
        self.missing_since, self.not_before = None, 0.0
        self.sealed += 1
        self.backlog.archived(self.position)

    def absent(self, *, held: bool, at: float) -> bool:
        """Record that the next segment does not exist, and return whether its entries now count as lost.

        ``held`` is True if this replica still has them, and so could archive them itself.
        """
        self.found = self.stopped = False  # if the segment differed from the log, it has been removed since
        self.not_before = at + LOOK_AGAIN_SHARE * self.limits.seal_seconds
        if held:
            self.missing_since = None
            return False
        if self.missing_since is None:
            self.missing_since = at
        if at - self.missing_since < GAP_PATIENCE * self.limits.seal_seconds:
            return False
        self.missing_since = at  # wait as long again before reporting the loss once more
        return True

    def behind(self, at: float) -> None:
        """Back off because the segment reaches further than what is committed here."""
        self.not_before = at + CATCH_UP_SECONDS

    def unavailable(self, at: float) -> None:
        """Back off because the archive did not answer."""
        self.not_before = at + AGAIN_SECONDS

    def mismatched(self, at: float) -> None:
        """Stop truncating the log until the archive and this replica agree again."""
        self.stopped = True
        self.not_before = at + MISMATCH_SECONDS
