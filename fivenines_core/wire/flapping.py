"""The flapping rule, which checks and jobs share (pure).

A return is announced without a page, and its alert stays open until it has been healthy for a long time. Each return
that lasts pages.
"""

from dataclasses import dataclass

from fivenines_core.wire.marks import Timestamp

RETURN_SECONDS = 1_800.0
"""A failure within this time of a recovery is a return."""
RETURN_PAGE_SECONDS = 120.0
"""A return pages once it has lasted this long."""
RETURN_RECOVERY_SECONDS = 600.0
"""After a return, the alert stays open until the service has worked for this long."""
RETURNED, STAYS_DOWN = "returned", "stays_down"
"""The reasons in an incident's timeline for a return, and for the page about one that lasts."""


@dataclass(frozen=True, slots=True)
class Returns:
    """The returns of one open alert. The latest began at ``since``, and ``lasting`` is the latest that has lasted."""

    since: Timestamp
    count: int = 1
    # The number of the latest return that lasted RETURN_PAGE_SECONDS, counted from 1. It is 0 if none has.
    lasting: int = 0

    def after(self, since: float, seconds: float) -> Returns:
        """Return the state once the service has failed for ``seconds`` without a break, from ``since`` on."""
        is_new_return = since > self.since
        count = self.count + 1 if is_new_return else self.count
        lasting = count if seconds >= RETURN_PAGE_SECONDS else self.lasting
        return Returns(since=max(since, self.since), count=count, lasting=lasting)
