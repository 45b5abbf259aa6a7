"""Report what keeps discovery from watching hosts, as internal problems of fivenines (shell)."""

import logging

from fivenines.config import Config
from fivenines.kubernetes.finding import Findings, nothing_found
from fivenines.kubernetes.listing import Remark
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind

logger = logging.getLogger("fivenines.kubernetes")

COMPONENT = "discovery"
FAILING_SECONDS = 60.0
"""The API server may be away for so long without a ticket, as in an upgrade."""
NOT_WORKING_SECONDS = 600.0


class Tickets:
    """One ticket for a cluster that cannot be listed, and one for all the routes that need attention."""

    def __init__(self) -> None:
        self._failing_since: float | None = None
        self._logged: set[str] = set()

    def follow(self, findings: Findings, config: Config, now: float) -> None:
        """Report or clear both problems, and log each reason when it is new."""
        empty = [nothing_found(entry) for entry in findings.empty_entries]
        # One entry may well be empty, such as that for previews. If all are, nothing is discovered at all.
        causes = findings.failures or (empty if len(empty) == len(config.discovery_entries) else [])
        self._failing_since = (self._failing_since or now) if causes else None
        if self._failing_since is None or now - self._failing_since >= FAILING_SECONDS:
            _set(InternalProblemKind.DISCOVERY_FAILED, causes)

        overdue = [
            Remark(route, findings.not_working[route.key])
            for route in findings.routes
            if route.key in findings.not_working and now - route.found_at >= NOT_WORKING_SECONDS
            if not route.is_scheme_borrowed  # it is watched, so its failure pages
        ]
        remarks = [*overdue, *(remark for remark in findings.remarks if remark.needs_attention)]
        if not findings.failures:  # a failed listing has no remarks, which does not show that they are mended
            _set(InternalProblemKind.HOSTS_NOT_WATCHED, [str(remark) for remark in remarks])

        reasons = {*findings.failures, *empty, *map(str, remarks)}
        for reason in sorted(reasons - self._logged):
            logger.warning("%s", reason)
        self._logged = reasons

    def clear(self) -> None:
        """Clear both problems, because nothing is discovered any more."""
        _set(InternalProblemKind.DISCOVERY_FAILED, [])
        _set(InternalProblemKind.HOSTS_NOT_WATCHED, [])


def _set(kind: InternalProblemKind, details: list[str]) -> None:
    if not details:
        INTERNAL_PROBLEMS.clear(kind, COMPONENT)
        return
    count = f"{len(details):,} problems: " if len(details) > 1 else ""  # the end of a long list is cut off
    INTERNAL_PROBLEMS.report(kind, COMPONENT, count + "; ".join(details))
