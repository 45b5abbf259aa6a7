"""Look up what describes an alert beyond its own counts: what still works, what got worse, and its downtime (pure)."""

from dataclasses import replace
from typing import NamedTuple

from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service import extent
from cfa.alerts.per_service.monitor import ServiceMonitor
from cfa.alerts.per_service.outage_end import outage_end
from cfa.alerts.traffic.cost import added_to_checks
from cfa.detectors.checks.results import StillHealthy
from cfa.detectors.traffic.model.report import WHOLE
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.model.spans import Stretch, clip, length, union, worst_of
from fivenines_core.wire.incident import Worsening
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.traffic import FailingTraffic


class AlertFigures(NamedTuple):
    """The fields of an ``AffectedService`` that come from its service's results and from the uptime record."""

    until: float | None
    healthy: StillHealthy
    worsening: Worsening | None
    downtime_seconds: float
    unwatched_seconds: float
    traffic: FailingTraffic | None
    earlier_downtime_seconds: float | None = None


def figures_of(alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder, now: float) -> AlertFigures:
    """Return an alert's figures. A service that has been removed has no ``monitor``."""
    healthy = StillHealthy()
    if alert.kind in ("standing", "silent", "slow"):
        return AlertFigures(
            until=alert.ended_at,
            healthy=healthy,
            worsening=None,
            downtime_seconds=0.0,
            unwatched_seconds=0.0,
            traffic=alert.traffic,
        )
    worsening = None
    if monitor:
        healthy = monitor.results.still_healthy(alert.targets, alert.started_at, now)
        worsening = extent.latest_worsening(monitor, alert, now)

    traffic = _traffic(alert, monitor, healthy)
    if traffic and traffic.part_count:
        parts = [
            replace(
                part,
                downtime_seconds=_downtime_seconds(part.name, alert, monitor, recorder, now),
                is_over_budget=part.name in recorder.parts_over_budget.get(alert.service, ()),
            )
            for part in traffic.worst_parts
        ]
        traffic = replace(traffic, worst_parts=tuple(parts))
    until = alert.slow_until or outage_end(alert, recorder)
    return AlertFigures(
        until=until,
        healthy=healthy,
        worsening=worsening,
        downtime_seconds=_downtime_seconds(WHOLE, alert, monitor, recorder, now),
        earlier_downtime_seconds=recorder.earlier_downtime.get(alert.service),
        traffic=traffic,
        unwatched_seconds=_unwatched_seconds(alert, recorder, until or alert.recovered_at or now),
    )


def _traffic(alert: Alert, monitor: ServiceMonitor | None, healthy: StillHealthy) -> FailingTraffic | None:
    """Return an alert's traffic, with the checks among the healthy sources if no probe has failed since it began."""
    traffic = alert.only_traffic
    if traffic is None or monitor is None or not healthy.checks:
        return alert.traffic
    if any(failure.example.at >= traffic.since for failure in monitor.votes.recent_failures):
        return traffic
    return replace(traffic, healthy_sources=(*traffic.healthy_sources, "checks"))


def _downtime_seconds(
    part_or_whole: str, alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder, now: float
) -> float:
    """Return what the incident has cost the service, or a part. An outage of the checks counts for every part."""
    stretches = recorder.watched.while_checked(alert.service, _open_stretches(alert, monitor, now))
    since = NEVER if alert.grown_at or alert.was_slow else alert.first_began_at  # all of the incident counts
    part = None if part_or_whole == WHOLE else part_or_whole
    stretches += recorder.downtime_in(alert.incident_id or "", alert.service, part, since)
    recorded = [piece for _, piece in worst_of(stretches)]  # where stretches overlap, only the worst counts
    return sum(each.seconds for each in recorded) + added_to_checks(alert.cost_in_incident(part_or_whole), recorded)


def _open_stretches(alert: Alert, monitor: ServiceMonitor | None, now: float) -> list[Stretch]:
    """Return the downtime of an alert's checks that is not on record yet, if they count for uptime."""
    if monitor and "checks" not in monitor.votes.service.uptime_from:
        return []
    of_checks = monitor.members if monitor and alert is monitor.joint.alert else [alert]
    return [stretch for each in of_checks for stretch in each.stretches(now)]


def _unwatched_seconds(alert: Alert, recorder: UptimeRecorder, end: float) -> float:
    """Return for how much of an alert's latest outage there are no results, in whole seconds."""
    # If requests have stopped, the lack of them is the outage itself, and no gap in the results.
    if alert.only_traffic and alert.only_traffic.has_stopped:
        return 0.0
    start = alert.returns.since if alert.returns else alert.started_at
    watched = recorder.watched.of_service(alert.service, since=start)
    if alert.only_traffic:  # counts that were read back afterwards are results too
        watched = union([*watched, *recorder.watched.traffic.get(alert.service, ())])
    unwatched = end - start - length(clip(watched, start, end))
    return float(max(0, int(unwatched)))
