"""When the failure of a needed service explains that of a follower: it must be wide, and must not be old."""

from collections.abc import Iterator

from tests.worlds.rules.truth import Span, Truth
from tests.worlds.world import OUTAGES, Event, Service

FOLLOW_SECONDS = 300.0
"""A follower must begin to fail within this time, and its own interval, of the needed service."""
WIDE_SHARE = 0.5


def may_explain(truth: Truth, needed: Service, outage: Event, follower: Service, began_at: float) -> Iterator[Span]:
    """Yield the parts of a needed service's outage that may explain a follower's failure, which ``began_at``."""
    if needed.is_job:
        yield outage.at, outage.end
        return
    for part in truth.world.happenings(OUTAGES, needed.name):
        since, until = max(part.at, outage.at), min(part.end, outage.end)
        if since >= until or not is_wide(needed, part):
            continue
        # After a restore or a resolve by hand, the outage counts as new.
        renewals = [act.end for act in truth.acts(("restore", "resolve", "clock"), since, until)]
        seen_by = truth.after(max([since, *renewals]), needed.every)
        if follower.is_job or began_at <= seen_by + FOLLOW_SECONDS + follower.every:
            yield since, until


def surely_explains(truth: Truth, needed: Service, began_at: float, until: float) -> bool:
    """Return whether a needed service has failed only widely until then, and not long before its follower ``began_at``."""
    parts = [part for part in truth.world.happenings(OUTAGES, needed.name) if part.at < until]
    return all(is_wide(needed, part) and began_at < part.at + FOLLOW_SECONDS for part in parts)


def is_wide(service: Service, outage: Event) -> bool:
    """Return whether a check is down everywhere, or half of all requests fail."""
    share = len(outage.failing_targets(service)) / len(service.targets) / min(outage.one_in, default=1)
    return bool(outage.checks_down_everywhere(service)) or share >= WIDE_SHARE
