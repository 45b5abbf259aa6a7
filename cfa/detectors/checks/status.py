"""The current state of one service's checks, as the API and the metrics show it (pure)."""

from typing import Literal, NamedTuple

from cfa.detectors.checks.alert import Alert
from cfa.detectors.checks.votes import ServiceVotes
from fivenines_core.model.page_after import PageAfterReason, page_after


class ServiceStatus(NamedTuple):
    """A service's state by its checks alone.

    ``pending`` means down, but not yet for ``page_after_seconds``; ``firing`` that its alert is open. ``unknown`` means
    that no result is recent enough. ``down_seconds`` is the downtime that counts towards the page, and ``since`` the
    start of the failure. An alert stays ``firing`` when its results stop; ``has_recent_result`` is then false.
    """

    state: Literal["healthy", "pending", "firing", "unknown"]
    since: float | None
    down_seconds: float
    last_result_at: float | None
    page_after_seconds: float
    page_after_reason: PageAfterReason
    has_recent_result: bool = True


def status_of(votes: ServiceVotes, outage: Alert | None, at: float) -> ServiceStatus:
    """Return the state of a service with these votes and this outage alert."""
    is_known, last_result_at = False, 0.0
    for name, check in votes.results.checks.items():
        proven_at = 0.0
        for target in check.targets.values():
            for vote in target.votes.values():
                last_result_at = max(last_result_at, vote.good_at, vote.failed_at)
                # Without an alert, only a good result shows health: a single failure proves nothing either way.
                proven_at = max(proven_at, vote.last_at if outage else vote.good_at)
        if not is_known and at - proven_at <= votes.results.timing(name).unknown_seconds:
            is_known = not votes.environment.is_removed(name, proven_at)
    if outage is None and any(target.adds_downtime and target.voters for target in votes.suspects.values()):
        is_known = False  # it was resolved by hand, and no result has come since
    is_firing = outage is not None and outage.has_fired
    seconds, reason = page_after(votes.service, had_short_outage=votes.history.had_short_outage(at))
    return ServiceStatus(
        state="firing" if is_firing else "unknown" if not is_known else "pending" if outage else "healthy",
        since=outage.started_at if outage else None,
        down_seconds=votes.history.downtime(at) if outage else 0.0,
        last_result_at=last_result_at or None,
        page_after_seconds=seconds,
        page_after_reason=reason,
        has_recent_result=is_known,
    )
