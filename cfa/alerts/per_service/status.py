"""The current state of one service's checks, as the API and the metrics show it (pure)."""

from typing import Literal, NamedTuple

from cfa.alerts.model.alert import Alert
from cfa.detectors.checks.votes import ServiceVotes
from fivenines_core.model.page_after import PageAfterReason, page_after
from fivenines_core.wire.marks import NEVER


class ServiceStatus(NamedTuple):
    """A service's state by its checks alone.

    ``pending`` means down, but not yet for ``page_after_seconds``; ``firing`` that it has alerted. ``unknown`` means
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
    """Return a service's state, given its locations' latest results (``votes``) and its outage alert, if any."""
    has_recent_result = is_present_known(votes, outage, at)
    state: Literal["healthy", "pending", "firing", "unknown"]
    if outage and outage.has_fired:
        state = "firing"
    elif not has_recent_result:
        state = "unknown"
    elif outage:
        state = "pending"
    else:
        state = "healthy"
    result_times = (target.last_at for check in votes.results.checks.values() for target in check.targets.values())
    last_result_at = max(result_times, default=NEVER)
    seconds, reason = page_after(votes.service, had_short_outage=votes.history.had_short_outage(at))
    return ServiceStatus(
        state=state,
        since=outage.started_at if outage else None,
        down_seconds=votes.history.downtime(at) if outage else 0.0,
        last_result_at=None if last_result_at == NEVER else last_result_at,
        page_after_seconds=seconds,
        page_after_reason=reason,
        has_recent_result=has_recent_result,
    )


def is_present_known(votes: ServiceVotes, outage: Alert | None, at: float) -> bool:
    """Return whether one of a service's checks has a result that shows its present state."""
    # The suspects are the targets that are down or have failed lately, and a target's ``voters`` is the number of
    # locations that had a recent result when it was last evaluated.
    for target in votes.suspects.values():
        is_down = target.adds_downtime and target.voters > 0
        # If it is down without an alert, somebody has resolved the alert by hand, and no result has come since.
        if is_down and outage is None:
            return False
    for name, check in votes.results.checks.items():
        proven_at = NEVER
        for target in check.targets.values():
            for vote in target.votes.values():
                # Without an alert, only a good result shows health: a single failure proves nothing either way.
                result_at = vote.last_at if outage else vote.good_at
                if result_at > proven_at:  # noqa: PLR1730 - faster than max, and this runs for every service on each page
                    proven_at = result_at
        is_recent = votes.results.is_recent(name, at - proven_at)
        # A check that was removed from the configuration, and is no longer probed, says nothing about the present.
        if is_recent and not votes.environment.is_removed(name, proven_at):
            return True
    return False
