"""Keep a message to the facts of one moment (pure).

Counts arrive later than probes. Suppose that writes fail, and then everything does. The message about the dead check
must not go on to say that 15 % of the requests fail, and that all of those are writes.
"""

from dataclasses import replace

from fivenines_core.wire.incident import AffectedService

COUNTING_SECONDS = 30.0
"""A share describes about so much of the latest time. Failures that begin this close together are one event."""


def without_older_facts(affected: AffectedService) -> AffectedService:
    """Return a service's entry without the shares and leads that were counted before a check of it went down."""
    traffic = affected.traffic
    down_since = affected.down_since
    if traffic is None or traffic.is_over or not down_since:
        return affected
    has_failed_earlier = traffic.since < down_since - COUNTING_SECONDS
    if not has_failed_earlier:
        return affected
    if affected.traffic_failed_at < down_since + COUNTING_SECONDS:
        return replace(affected, traffic=None)
    if traffic.leads and traffic.leads.since < down_since:
        return replace(affected, traffic=replace(traffic, leads=None))
    return affected
