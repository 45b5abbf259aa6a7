"""Keep a failure for which an older release has an incident open from raising a second alert (pure)."""

from collections.abc import Callable

import msgspec

from cfa.detectors.traffic.report import WHOLE, TrafficFailure, TrafficReport
from cfa.incidents.incident import Incident
from cfa.statistics.shares import is_clearly_worse
from fivenines_core.wire.traffic import UNSPLIT


def without_paged_failures(
    service: str, report: TrafficReport, incident_of: Callable[[str], Incident | None]
) -> TrafficReport:
    """Return the report without the failures that the old incidents stand for. Ends are always reported."""

    def is_known(failure: TrafficFailure) -> bool:
        if failure.part != WHOLE:
            return _stands_for(incident_of(f"{service}/{failure.part}"), failure)
        # Older releases had no incident for the whole, but one for its worst parts.
        parts = [UNSPLIT, *report.parts_failing_alike, *(each.part for each in report.failures)]
        return any(_stands_for(incident_of(f"{service}/{part}"), failure) for part in parts)

    failures = [failure for failure in report.failures if failure.end_reason or not is_known(failure)]
    return msgspec.structs.replace(report, failures=tuple(failures))


def _stands_for(incident: Incident | None, failure: TrafficFailure) -> bool:
    if incident is None or (failure.severity == "page" and incident.severity != "page"):
        return False
    return not is_clearly_worse(failure.level.at_least, incident.evidence.share)
