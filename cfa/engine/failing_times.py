"""Put on record when, and for whom, the real requests of an incident have failed (pure).

Each unbroken failure at a source gets a ``FailingTime``, here called a *time* for short. It names the incident to which
the failed requests belong, and so says what excluding that incident covers. The tenants or routes that are found in
the same tick share one time, so that thousands of them cost only a few rows.

A time is *open* while some of its parts still fail. In each tick, :func:`follow_failing_times` assigns every failing
part to its open time or to a new one, extends those times, and ends the open times that got no part.

The service as a whole (``WHOLE``) is treated like a part. An *echo* is a failure of the whole that only counts the
other source's failing parts again. A *lone client* is a small client that fails while the others work. A failure's
``traced_to`` is the earliest time to which the detector has traced it back.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from cfa.detectors.traffic.model.report import WHOLE, TrafficFailure, TrafficReport
from cfa.engine.evaluator_state import EvaluatorState
from cfa.uptime.record import FailingTime, RecordedOutage
from cfa.uptime.recorder import OpenTime
from fivenines_core.model.late_counts import LATE_SECONDS
from fivenines_core.model.spans import Span


class _Failing(NamedTuple):
    """A part or the whole that fails in a report. ``share`` is its failed requests, as a share of all the service's."""

    failure: TrafficFailure
    part_or_whole: str
    span: Span
    share: float
    lone_client: str | None = None


def follow_failing_times(
    state: EvaluatorState, service: str, report: TrafficReport, incident: str | None, now: float
) -> None:
    """Bring a service's failing times up to date. ``incident`` is that of its alert, if it has one."""
    recorder = state.recorder
    since = min(failure.traced_to for failure in report.failures)
    recent_times = [time for time in recorder.failing_times.get(service, {}).values() if time.ended_at > since]
    outages = [*state.alerts.open_outages_of(service), *recorder.outages.get(service, {}).values()]
    outages_of_checks = [each for each in outages if each.ended_at > since]

    times: dict[str, FailingTime] = {}  # the open and the new ones, by id
    open_time_of_part = {}
    for open_time, failing_parts in recorder.open_times.get(service, []):
        times[open_time.id] = open_time
        for part_or_whole in failing_parts:
            open_time_of_part[open_time.source, open_time.lone_client, part_or_whole] = open_time

    failing_by_time: dict[str, list[_Failing]] = {}
    for failing in _failing_series(report):
        failure = failing.failure
        is_in_alert = failure.is_due and incident
        own_incident = incident if is_in_alert else _incident_of_other_source(failing, recent_times, outages_of_checks)
        time = open_time_of_part.get((failure.source, failing.lone_client, failing.part_or_whole))
        if time is None or _has_left_incident(time, failure, own_incident):
            # A lone client is recorded even without an incident, because its failures must not count as downtime.
            if not own_incident and not failing.lone_client:
                continue
            time = _new_time(service, failing, own_incident, now)
        # A time gets its incident here, and keeps the first that it gets.
        times[time.id] = replace(time, incident=time.incident or own_incident)
        failing_by_time.setdefault(time.id, []).append(failing)

    updated = [
        _extended(time, failing_by_time[time.id]) if time.id in failing_by_time else _ended(time, report)
        for time in times.values()
    ]
    recorder.record_failing_times(service, updated)


def record_past_times(state: EvaluatorState, service: str, report: TrafficReport, incident: str | None) -> None:
    """Record the times of an outage that was over before its counts arrived."""
    failing = list(_failing_series(report))
    of_whole = [each for each in failing if each.part_or_whole == WHOLE]
    of_parts = [each for each in failing if each.part_or_whole != WHOLE]
    times = []
    for members in (of_whole, of_parts):
        if members:
            start, _ = members[0].span
            time = replace(_new_time(service, members[0], incident, now=start), incident=incident)
            times.append(_extended(time, members))
    # The recorder replaces all of a service's open times, so those that it has are passed again.
    state.recorder.record_failing_times(service, [*state.recorder.open_times.get(service, []), *times])


def _failing_series(report: TrafficReport) -> Iterator[_Failing]:
    """Yield what fails in a report. An echo is divided evenly among the parts that it counts again."""
    starts = {failure.part: failure.traced_to for failure in report.failures}
    for failure in report.failures:
        if failure.is_stop:  # no request has failed
            continue
        # Excluding the incident must exclude all of its failed requests in the ledger. So the start is moved back over
        # a quiet part's first few failures (``onset_seconds``), and by the delay of its slowest writer.
        start = failure.traced_to - failure.onset_seconds - failure.most_late_seconds
        _, end = failure.last_count
        if failure.lone_host:
            yield _Failing(failure, WHOLE, (start, end), failure.share_of_all, lone_client=failure.lone_host)
            continue
        if failure.is_ticket:  # a lone client's failure too, but without the ledger's name for that client
            continue
        if not failure.echo_of:
            yield _Failing(failure, failure.part, (start, end), failure.share_of_all)
        for part in failure.echo_of:
            # The echo may have begun long before, with another part. This part's time begins one count before the other
            # source saw it fail.
            part_failed_at = min(starts.get(part, start), end)
            own_start = max(start, part_failed_at - failure.sample_seconds)
            yield _Failing(failure, part, (own_start, end), failure.share_of_all / len(failure.echo_of))


def _incident_of_other_source(
    failing: _Failing, times: Sequence[FailingTime], outages: Sequence[RecordedOutage]
) -> str | None:
    """Return the incident in which another source has the same failure, if there is one.

    A source that is sampled rarely may show a failure only after its alert has ended.
    """
    others = [time for time in times if time.source != failing.failure.source and not time.lone_client]
    if failing.part_or_whole == WHOLE:
        known = [(time.incident, time.started_at, time.ended_at) for time in others if not time.parts]
        known += [(each.incident, each.started_at, each.ended_at) for each in outages]
    else:
        known = [
            (time.incident, *time.parts[failing.part_or_whole])
            for time in others
            if failing.part_or_whole in time.parts
        ]
    start, end = failing.span
    for incident, since, until in known:
        # Each of the two sources may be off by ``LATE_SECONDS``.
        if incident and since - 2 * LATE_SECONDS <= start < until and since < end:
            return incident
    return None


def _has_left_incident(time: FailingTime, failure: TrafficFailure, incident: str | None) -> bool:
    """Return whether a failure no longer belongs to its time's incident, as after a resolve by hand."""
    # A muted tenant's failure may outlast many incidents, and stays with its first.
    return time.incident not in (None, incident) and not failure.is_muted


def _new_time(service: str, failing: _Failing, incident: str | None, now: float) -> FailingTime:
    """Return a time that has no incident, share or parts yet. ``incident`` and ``now`` only go into its id.

    The id does not name the part. So the parts that begin to fail in the same tick get the same id, and share a time.
    """
    source = failing.failure.source
    kind = failing.lone_client or ("whole" if failing.part_or_whole == WHOLE else "parts")
    start, end = failing.span
    return FailingTime(
        id=f"{now:.3f} {source} {kind} {service} {incident}",
        service=service,
        source=source,
        started_at=start,
        ended_at=end,
        lone_client=failing.lone_client,
    )


def _extended(time: FailingTime, members: Sequence[_Failing]) -> OpenTime:
    """Return a time that also covers the latest failures of its ``members``."""
    parts = dict(time.parts)
    for each in members:
        if each.part_or_whole != WHOLE:
            parts[each.part_or_whole] = _covering([each.span, parts.get(each.part_or_whole, each.span)])
    start, end = _covering([(time.started_at, time.ended_at), *(each.span for each in members)])
    # The share is the average over the whole time. After 30 s at 20 %, a further 10 s at 60 % make it 30 %.
    is_new = not time.share
    known_seconds = 0.0 if is_new else time.ended_at - time.started_at
    weight_of_latest = 1 - known_seconds / max(1.0, end - start)
    latest_share = min(1.0, sum(each.share for each in members))
    share = time.share + (latest_share - time.share) * weight_of_latest
    remaining = [each for each in members if not each.failure.end_reason]
    is_ongoing = any(each.failure.is_failing for each in remaining)
    time = replace(time, started_at=start, ended_at=end, share=share, parts=parts, is_ongoing=is_ongoing)
    return OpenTime(time, [each.part_or_whole for each in remaining])


def _covering(spans: Sequence[Span]) -> Span:
    return min(start for start, _ in spans), max(end for _, end in spans)


def _ended(time: FailingTime, report: TrafficReport) -> OpenTime:
    """End a time whose failure has vanished. One of the whole may have turned out to be that of a few parts."""
    if not time.parts and not time.lone_client:
        of_parts = [each for each in report.failures if each.part != WHOLE]
        # The time is then limited to the parts that began to fail within one count of its start.
        parts = [each.part for each in of_parts if abs(each.traced_to - time.started_at) <= each.sample_seconds]
        time = replace(time, parts=dict.fromkeys(parts, (time.started_at, time.ended_at)))
    return OpenTime(replace(time, is_ongoing=False), failing_parts=[])
