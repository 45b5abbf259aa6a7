"""The stored state of the failure of one series, with the latest finding from its counts (pure).

Its start and its end come from what the counts cover, and not from the clock. So a source that cannot be read proves
nothing.

For a tenant that works until 12:00, fails a few requests, and meets the paging rule from 12:05 to 12:20::

    worked_at    traced_to    first_count           last_count
    |            |            |-------|             |-------|
    11:59        12:00        12:05   began_by              failed_by, 12:20

A failure becomes ``is_due`` when it has lasted. Once good requests follow, it first stops ``is_failing``, and with more
of them it gets ``have_errors_ceased``. It then ends, unless too few good requests are back (see ``endings``).
"""

import msgspec

from cfa.detectors.traffic.model.count_table import Array, CountTable, RequestSums
from cfa.statistics.shares import is_clearly_worse
from fivenines_core.model.spans import Span
from fivenines_core.wire.marks import NEVER, Timestamp


class OpenFailure(msgspec.Struct, kw_only=True):
    """An open failure of a part, or of the whole, as one source counts it."""

    found_at: Timestamp
    limit: float
    """The lowest share that would have met the paging rule when the failure began."""
    usual_share: float = 0.0
    first_count: Span = (NEVER, NEVER)
    last_count: Span = (NEVER, NEVER)
    """The times that its first and its latest failing count cover."""
    failed_at: Timestamp = NEVER
    """The latest tick whose new counts began or continued it."""
    traced_to: Timestamp = NEVER
    """The time since which its series has done about this badly. That may be long before it met the paging rule."""
    worked_at: Timestamp = NEVER
    """The latest time from which its series was seen to do clearly better."""
    down_by: Timestamp | None = None
    """The end of the earliest count that mostly failed before it met the paging rule, as a quiet tenant's may."""
    good_before: float = 0.0
    """The source's good requests a second just before it."""
    good_of_others_before: float = 0.0
    """The same, without the requests of its own series."""
    waiting_since: Timestamp | None = None
    """The tick since which only missing good requests keep it open."""
    is_due: bool = False
    """True once it has lasted for long enough to page."""
    due_at: Timestamp = NEVER
    """The tick at which it had. It is not set if it took ``is_due`` over from another failure."""
    acknowledged_at: Timestamp | None = None
    acknowledged_share: float = 0.0
    """When somebody first acknowledged it at about its present share, and that share."""
    is_out_of_sight: bool = False
    """True if a new ``part`` setting no longer counts its part, which is too small to show in the whole."""
    parts: set[str] = set()
    """For the whole, the parts that meet the paging rule, but only fail like the others."""
    spared: set[str] = set()
    """For the whole, the parts that seem well."""

    # The counts give these anew at each tick.
    counted: RequestSums = RequestSums()
    """The requests from its first to its latest failing count."""
    recent_share: float = 0.0
    """The failed share of the latest of those counts."""
    writers: dict[str, Timestamp] = {}
    """The writers that were still failing in its latest counts, each with the start of its latest failing count."""
    is_failing: bool = True
    """False once the series seems to work again, although that has yet to be confirmed."""
    have_errors_ceased: bool = False
    """True once enough good requests have ruled out that it goes on."""
    missing_share: float | None = None
    """Set if the errors seem to be over, but this share of the good requests is missing."""

    @property
    def began_by(self) -> float:
        """A time by which it had certainly begun."""
        _, until = self.first_count
        return until

    @property
    def failed_by(self) -> float:
        """A time by which its latest request had failed."""
        _, until = self.last_count
        return until

    @property
    def began_after(self) -> float:
        """A time after which it began."""
        since, _ = self.first_count
        return since

    @property
    def padded_span(self) -> Span:
        """Its time, widened by a second to touch the counts next to it, which may have its first or last few errors."""
        # The end is not widened while it goes on, as when it is resolved by hand. The next count then begins a new one.
        until = self.failed_by + 1 if self.have_errors_ceased else self.failed_by
        return min(self.traced_to, self.began_after) - 1, until

    def covers(self, counts: CountTable) -> Array:
        """Return for each count whether it is one from its first to its latest."""
        is_covered: Array = (self.began_by <= counts.until) & (counts.until <= self.failed_by)
        return is_covered

    @property
    def healthy_share(self) -> float:
        """The share up to which its series counts as healthy."""
        # The limit is five times the usual share, but for a service at most 10 %. If 7 % of its requests always fail,
        # it could never get below half of that. So from a third of the limit on, the midpoint is used.
        if self.limit / 3 < self.usual_share < self.limit:
            return (self.usual_share + self.limit) / 2
        return self.limit / 2

    @property
    def standing_share(self) -> float:
        """The share that counts as usual once its page has given way to the ticket for standing errors.

        It is the share that was acknowledged, so that a failure which slowly worsens can page again.
        """
        return self.acknowledged_share or float(self.counted.share)

    def follow_acknowledgement(self, now: float, *, is_acknowledged: bool) -> None:
        """Record when the failure was first acknowledged, and forget that if it has since become clearly worse.

        The flag refers to the alert's latest page. That may be about another failure, so False resets nothing.
        """
        if is_clearly_worse(self.recent_share, self.acknowledged_share):
            self.acknowledged_at = None
        if is_acknowledged and self.acknowledged_at is None:
            self.acknowledged_at = now
            self.acknowledged_share = self.recent_share
