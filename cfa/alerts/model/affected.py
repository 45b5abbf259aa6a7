"""Turn an alert into its service's entry in an incident, which mutes and routes look at (pure)."""

from typing import Literal

from cfa.alerts.model.alert import Alert, AlertState
from fivenines_core.wire.incident import (
    AffectedService,
)
from fivenines_core.wire.marks import NEVER

PARTIAL_REASONS = ("partial_failure", "chronic_failures", "burn_rate")
"""The reasons of alerts that fire because some probes fail. The service may be down all the same."""


def affected_service(alert: Alert) -> AffectedService:
    """Return a service's entry in an incident, without its figures."""
    # Only an outage is shown as pending while it waits for its page_after. Other kinds of alert count as failing from
    # the start, because their ticket is about every service that it names.
    is_outage = alert.kind == "outage"
    state: Literal["pending", "failing", "recovered"]
    if alert.state is AlertState.HEALTHY:
        state = "recovered"
    elif alert.state is AlertState.PENDING and is_outage:
        state = "pending"
    else:
        state = "failing"
    failing_checks = {key.check for key in alert.targets}
    # An alert whose checks were removed from the configuration has no targets left, so it names the checks whose
    # failures it has counted.
    checks = tuple(sorted(failing_checks or alert.counts.checks))
    return AffectedService(
        service=alert.service,
        state=state,
        scope=alert.scope,
        checks=checks,
        # An outage is due to be announced once it has fired, and any other alert from the start.
        was_due=alert.has_fired or not is_outage,
        note=alert.note,
        since=alert.started_at,
        until=alert.ended_at,
        earlier=tuple(alert.earlier),
        down_since=_down_since(alert),
        checks_failed_since=alert.checks_failed_since,
        traffic_failed_at=alert.traffic_failed_at,
        returns=alert.returns,
        end_reason=alert.end_reason,
        recovered_at=alert.recovered_at,
        traffic=alert.traffic,
        failing=tuple(alert.failing),
    )


def _down_since(alert: Alert) -> float:
    """Return since when all probes of a check have failed, or ``NEVER`` if only some probes fail."""
    if alert.reason not in PARTIAL_REASONS and alert.traffic is None:
        return alert.started_at
    # The alert fired because some probes or requests failed. It has a down_span only if the outage is now total.
    if alert.down_span is None:
        return NEVER
    start, _ = alert.down_span
    return start
