"""Date the end of an outage of real requests by the uptime record, from which the status page takes it too (pure).

A count does not say when its requests failed, so an open alert guesses the middle of its first and its last count. The
record knows how much of those counts failed. If two-second counts fail entirely from 100 to 140, the guess is 101 to
139, but the downtime is 40 s. No outage is shorter than its downtime, so it is shown to end at 141. Its start stays,
because the page has announced it.

If fivenines was stopped after the last failing count, and no late count covers that time, nobody saw the outage end. Like
an outage of checks, it is then shown to last until results resume. The gap is no downtime.
"""

from collections.abc import Sequence
from math import inf

from cfa.alerts.alert import Alert
from cfa.uptime.record import RecordedOutage
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span, Stretch, clip, length, subtract, worst_of

MIN_HEALTHY_SECONDS = 2.0
"""Counts must go on for longer than this after an outage to show its end. Sources are not sampled at the same moment."""


def outage_end(alert: Alert, recorder: UptimeRecorder) -> float | None:
    """Return the end to show for an alert, or None while it is open."""
    if alert.ended_at is None or alert.traffic is None or alert.incident_id is None:
        return alert.ended_at
    guess = (alert.started_at, alert.ended_at)
    recorded = recorder.outages_in(alert.service, alert.incident_id, since=alert.started_at)
    parts = [part.name for part in alert.traffic.worst_parts]
    outages = [outage for outage in recorded if _is_same_outage(outage, guess, parts)]

    of_each_subject = [[stretch for outage in outages for stretch in outage.stretches]]
    for part in parts:
        of_each_subject.append([stretch for outage in outages for stretch in outage.parts.get(part, ())])
    downtime_seconds = max(map(_downtime_seconds, of_each_subject))
    end = max(alert.ended_at, alert.started_at + downtime_seconds)
    if alert.only_traffic:
        last_failing_at = max([end, *(outage.ended_at for outage in outages)])
        end = _end_of_gap_after(last_failing_at, alert.service, recorder) or end
    return end


def _end_of_gap_after(last_failing_at: float, service: str, recorder: UptimeRecorder) -> float | None:
    """Return when a service's results resumed, if they had stopped before any count showed that its requests work."""
    watched = recorder.watched
    gaps = subtract([(last_failing_at, inf)], watched.of_service(service, since=last_failing_at))
    stopped_at, resumed_at = gaps[0]
    # The last gap is the future, and has no end.
    if resumed_at == inf:
        return None
    healthy_seconds = length(clip(watched.traffic.get(service, []), last_failing_at, stopped_at))
    return resumed_at if healthy_seconds <= MIN_HEALTHY_SECONDS else None


def _is_same_outage(outage: RecordedOutage, guess: Span, parts: Sequence[str]) -> bool:
    """Return whether a record has about an alert's times and ``parts``. A muted tenant's may go on after the alert."""
    if outage.is_limited_to_parts and outage.parts.keys().isdisjoint(parts):
        return False
    start, end = guess
    return start - LATE_SECONDS <= outage.started_at and outage.ended_at <= end + LATE_SECONDS


def _downtime_seconds(stretches: Sequence[Stretch]) -> float:
    return sum(piece.seconds for _, piece in worst_of(stretches))
