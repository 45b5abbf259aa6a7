"""Look up what describes an alert beyond its own counts: what still works, what got worse, and its downtime (pure).

While a service's real requests (its *traffic*) fail, one *joint* alert stands for them and for the alerts of its
checks, which are its *members*. A *part* is a tenant or a route. Time is *watched* if there are results for it.
"""

from dataclasses import replace
from typing import NamedTuple

from cfa.alerts import extent
from cfa.alerts.alert import Alert
from cfa.alerts.monitor import ServiceMonitor
from cfa.alerts.outage_end import outage_end
from cfa.detectors.checks.results import StillHealthy
from cfa.uptime.charged_once import Measurement, downtime_seconds
from cfa.uptime.recorder import UptimeRecorder
from fivenines_core.model.spans import Stretch, clip, length, worst_of
from fivenines_core.wire.incident import Worsening
from fivenines_core.wire.traffic import FailedShare, FailingTraffic


class AlertFigures(NamedTuple):
    """The fields of an ``AffectedService`` that come from its service's results and from the uptime record."""

    until: float | None
    healthy: StillHealthy
    worsening: Worsening | None
    downtime_seconds: float
    unwatched_seconds: float
    traffic: FailingTraffic | None


def figures_of(alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder, now: float) -> AlertFigures:
    """Return an alert's figures. A service that has been removed has no ``monitor``."""
    healthy = StillHealthy()
    if alert.kind == "standing":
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
        parts = [_with_downtime(part, alert, monitor, recorder) for part in traffic.worst_parts]
        traffic = replace(traffic, worst_parts=tuple(parts))
    until = outage_end(alert, recorder)
    return AlertFigures(
        until=until,
        healthy=healthy,
        worsening=worsening,
        downtime_seconds=_downtime_seconds(alert, monitor, recorder, now),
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


def _with_downtime(
    part: FailedShare, alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder
) -> FailedShare:
    """Return a part with what the incident has cost it. An outage of the checks counts for every part."""
    stretches: list[Stretch] = []
    if monitor and alert is monitor.joint.alert:
        stretches += monitor.joint.part_stretches.get(part.name, ())
    for outage in recorder.outages_in(alert.service, alert.incident_id or "", since=alert.first_began_at):
        stretches += outage.stretches if outage.source == "checks" else outage.parts.get(part.name, ())
    watched = recorder.watched.while_watched(alert.service, Measurement(stretches, is_of_checks=False))
    # Where stretches overlap, only the worst counts, so that no second is counted twice.
    return replace(part, downtime_seconds=sum(piece.seconds for _, piece in worst_of(watched.stretches)))


def _open_measurements(alert: Alert, monitor: ServiceMonitor | None, now: float) -> list[Measurement]:
    """Return the downtime of an alert that is not on record yet, by the sources that count for uptime."""
    measurements = []
    of_checks = [alert]
    if monitor and alert is monitor.joint.alert:
        measurements.append(Measurement(monitor.joint.stretches, is_of_checks=False))
        of_checks = monitor.members
    if monitor is None or "checks" in monitor.votes.service.uptime_from:
        for each in of_checks:
            probe_seconds = each.downtime.probe_seconds
            measurements.append(Measurement(each.stretches(now), is_of_checks=True, probe_seconds=probe_seconds))
    return measurements


def _downtime_seconds(alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder, now: float) -> float:
    """Return the watched downtime of an alert, with what earlier alerts and late results add in its incident."""
    measurements = _open_measurements(alert, monitor, now)
    if alert.incident_id is not None:
        recorded = recorder.outages_in(alert.service, alert.incident_id, since=alert.first_began_at)
        measurements += [outage.measurement for outage in recorded]
    return downtime_seconds([recorder.watched.while_watched(alert.service, each) for each in measurements])


def _unwatched_seconds(alert: Alert, recorder: UptimeRecorder, end: float) -> float:
    """Return for how much of an alert's latest outage there are no results, in whole seconds."""
    start = alert.returns.since if alert.returns else alert.started_at
    watched = recorder.watched.of_service(alert.service, since=start)
    unwatched = end - start - length(clip(watched, start, end))
    return float(max(0, int(unwatched)))
