"""Look up what describes an alert beyond its own counts: what still works, what got worse, and its downtime (pure)."""

from typing import NamedTuple

from cfa.detectors.checks import extent
from cfa.detectors.checks.alert import Alert
from cfa.detectors.checks.monitor import ServiceMonitor
from cfa.detectors.checks.record import UptimeRecorder
from cfa.detectors.checks.results import StillHealthy
from cfa.statistics.spans import clip, length, worst_of
from fivenines_core.wire.incident import Worsening


class AlertFigures(NamedTuple):
    """The fields of an ``AffectedService`` that come from its service's results and from the uptime record."""

    healthy: StillHealthy
    worsening: Worsening | None
    downtime_seconds: float
    unwatched_seconds: float


def figures_of(alert: Alert, monitor: ServiceMonitor | None, recorder: UptimeRecorder, now: float) -> AlertFigures:
    """Return an alert's figures. A service that has been removed has no ``monitor``."""
    healthy = StillHealthy()
    worsening = None
    if monitor:
        healthy = monitor.results.still_healthy(alert.targets, alert.started_at, now)
        worsening = extent.latest_worsening(monitor, alert, now)

    return AlertFigures(
        healthy=healthy,
        worsening=worsening,
        downtime_seconds=_downtime_seconds(alert, recorder, now),
        unwatched_seconds=_unwatched_seconds(alert, recorder, now),
    )


def _downtime_seconds(alert: Alert, recorder: UptimeRecorder, now: float) -> float:
    """Return the watched downtime of an alert, with what earlier alerts and late results add in its incident."""
    stretches = list(alert.stretches(now))
    if alert.incident_id is not None:
        stretches += recorder.stretches_of(alert.service, alert.incident_id, since=alert.first_began_at)
    watched = recorder.watched.of_service(alert.service, since=min((each.start for each in stretches), default=now))
    return sum(part.share * length(clip(watched, part.start, part.end)) for _, part in worst_of(stretches))


def _unwatched_seconds(alert: Alert, recorder: UptimeRecorder, now: float) -> float:
    """Return for how much of an alert's latest outage there are no results, in whole seconds."""
    start = alert.returns.since if alert.returns else alert.started_at
    end = alert.ended_at or alert.recovered_at or now
    watched = recorder.watched.of_service(alert.service, since=start)
    unwatched = end - start - length(clip(watched, start, end))
    return float(max(0, int(unwatched)))
