"""Tell from the ends of an alert's failures whether its service has recovered (pure).

A failure is that of one part, or of the ``WHOLE`` service, at one source. It is *due* once it deserves a page or a
ticket. It may end without a recovery, for example if its source stops delivering counts. The service has then recovered
only if another source, which may be its checks, has seen that.
"""

from collections.abc import Sequence

import msgspec

from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure
from cfa.incidents.recovery_reasons import RECOVERED
from fivenines_core.wire.traffic import EvidenceSource


class End(msgspec.Struct, frozen=True):
    """The reason for which one source stopped reporting the failure of a part."""

    source: EvidenceSource
    part: str
    reason: str
    lacks_successes: bool = False
    """True if the source has seen too few good requests come back. No other source can overrule that."""


def ends_after_tick(ends: Sequence[End], failures: Sequence[TrafficFailure]) -> list[End]:
    """Return ``ends`` plus the due failures that have just ended. A failure that is open again loses its old end."""
    due = [failure for failure in failures if failure.is_due]
    reported = {(failure.source, failure.part) for failure in due}
    earlier = [end for end in ends if (end.source, end.part) not in reported]
    new = [
        End(failure.source, failure.part, failure.end_reason, lacks_successes=failure.missing_share is not None)
        for failure in due
        if failure.end_reason
    ]
    return earlier + new


def end_reason(ends: Sequence[End]) -> str:
    """Return the reason for which the alert ends.

    It is ``RECOVERED`` if each failure was seen to recover, by its own source or by another. Otherwise it is the
    reason of the first failure whose recovery no source has seen.
    """
    recovered = [end for end in ends if end.reason == RECOVERED]
    unconfirmed = [end for end in ends if end.reason != RECOVERED]
    silent_sources = {end.source for end in unconfirmed if end.part == WHOLE}
    for end in unconfirmed:
        # A tenant's recovery must be seen for that tenant: if it merely stops sending, the whole looks healthy too.
        # Another source's recovery of the whole counts only if the tenant's source has lost sight of the whole too.
        proving_parts = {end.part, WHOLE} if end.source in silent_sources else {end.part}
        has_recovered_elsewhere = any(other.source != end.source and other.part in proving_parts for other in recovered)
        if end.lacks_successes or not has_recovered_elsewhere:
            return end.reason
    return RECOVERED
