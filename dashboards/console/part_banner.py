"""Say at the top of a part's page that it fails now, and in which incident (pure)."""

from collections.abc import Iterable
from dataclasses import dataclass

from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_parts import PartWithOutages


@dataclass(frozen=True, slots=True)
class PartBanner:
    """A part's present problem. ``mood`` selects the colour. ``since`` and ``incident`` are None if it has none yet."""

    mood: str
    state: str
    since: float | None
    incident: str | None


def part_banner(part: PartWithOutages, incidents: Iterable[Incident]) -> PartBanner | None:
    """Return the banner, or None if the part does not fail. ``incidents`` are those that name it, newest first.

    An open incident alone gives no banner, because it stays open for as long as any other part fails.
    """
    ongoing = [outage for outage in part.outages if outage.is_ongoing]
    do_checks_fail = any("checks" in outage.seen_by for outage in ongoing)
    if do_checks_fail or part.request_fault == "failing":
        mood, state = "failing", "Failing"
    elif part.request_fault == "degraded":
        mood, state = "warn", "Degraded"
    else:
        return None
    since = min((outage.began_at for outage in ongoing), default=None)
    ids = [outage.incident for outage in ongoing if outage.incident]
    # A tenant with few requests has no ongoing outage between two of them, and standing errors never have one.
    ids += [incident.id for incident in incidents if incident.state == "open"]
    return PartBanner(mood, state, since, ids[0] if ids else None)
