"""Keep a service's alert for slow responses, which is a ticket or a page (pure).

A ticket has an incident of its own, so an outage beside it has its own start, page and all-clear. A page instead lends
its incident to an outage that follows, because a service that crawls and then fails has one problem. The incident
closes once both are over.

The detector's *finding* may be a page while the alert is not, because people have just been paged for an outage.
"""

from collections.abc import Set as AbstractSet

import msgspec

from cfa.alerts.model.alert import Alert, Signal
from cfa.alerts.traffic.failure_scopes import MAX_LISTED_PARTS, scope_of_part
from cfa.detectors.slow.report import SlowReport
from cfa.incidents.recovery_reasons import RECOVERED
from fivenines_core.model.spans import Span
from fivenines_core.wire.flapping import RETURN_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.scope import Scope

SAME_FAULT_SECONDS = 300.0
"""Slowness that begins later than this after an outage is another fault."""
WARM_UP_SECONDS = 120.0
"""After an outage, a service may be slow for so long without another message."""


class SlowRule(msgspec.Struct, omit_defaults=True):
    """The alert, if the service has one."""

    alert: Alert | None = None
    outage: Alert | None = None
    """The latest outage in the alert's incident, once it has ended. The all-clear and the record are about it."""
    last_paged_outage: Span | None = None
    """The start of the service's latest outage that has paged, and when it was last seen to fail."""
    recovered_at: Timestamp = NEVER
    """When a page last ended with a recovery."""
    resolved_at: Timestamp = NEVER
    """When an operator last resolved the alert."""

    @property
    def is_paging(self) -> bool:
        """True if the alert's incident has called for a page. That of a return which has yet to last has not."""
        alert = self.alert
        if alert is None or alert.severity != "page" or alert.incident_id is None:
            return False
        return alert.returns is None or alert.returns.lasting > 0

    @property
    def is_watched_return(self) -> bool:
        """True if the service is fast again, and the alert stays open only to see whether that lasts."""
        return self.alert is not None and self.alert.recovered_at is not None

    def follow(self, service: str, report: SlowReport, routed_parts: AbstractSet[str], now: float) -> None:
        """Open the alert, raise it to a page, or bring it up to date."""
        finding = report.finding
        is_news = not self._is_part_of_outage(report, now)
        # After an all-clear, only a return is news. A ticket would take it out of its incident.
        if self.alert is None and is_news and (finding.pages or now - self.recovered_at > RETURN_SECONDS):
            started_at = max(finding.counts.since, self.recovered_at)
            self.alert = Alert(service=service, kind="slow", severity="ticket", started_at=started_at, signs=["slow"])
            self.alert.announced_share = finding.first_share
            self.alert.fire(finding.reason)
        alert = self.alert
        if alert is None:
            return
        if finding.pages and is_news and alert.severity != "page":
            alert.severity = "page"
            alert.started_at = max(alert.started_at, finding.counts.since)
            alert.fire(finding.reason)
        alert.slowness = report
        alert.traffic_failed_at = finding.latest.since
        # A return lasts from the time at which the rule holds again.
        alert.record_failing(now, finding.latest.until)
        if self.outage and self.outage.ended_at:
            alert.is_failing = finding.latest.since > self.outage.ended_at
        if finding.calm is None or not alert.scope:  # fast responses no longer show where the slow ones were
            _update_scope(alert, report, routed_parts)

    def _is_part_of_outage(self, report: SlowReport, now: float) -> bool:
        """Return whether people have been paged for an outage that explains these slow responses."""
        if self.last_paged_outage is None:
            return False
        started_at, failed_at = self.last_paged_outage
        if failed_at == now:
            return report.finding.counts.since <= started_at + SAME_FAULT_SECONDS
        return report.finding.latest.until <= failed_at + WARM_UP_SECONDS

    def end(self, reason: str, now: float) -> Alert | None:
        """Note that no finding holds the alert up any more. Return what its incident ends with, once it does."""
        alert = self.alert
        if alert is None:
            return None
        slow_until = alert.slowness.finding.latest.until if alert.slowness else now
        up_since = max(alert.started_at, slow_until)
        if reason == RECOVERED:
            alert.is_failing = False
            alert.record_recovery(up_since)
            if alert.returns and now - up_since < alert.recovery_seconds:
                return None
            if alert.severity == "page":
                self.recovered_at = now
        alert.end(Signal.RECOVERED, up_since if reason == RECOVERED else now, reason)
        return self._forget(alert)

    def leave_incident(self) -> None:
        """Forget the alert, because an outage in its incident has the last word. If it stays slow, that pages anew."""
        self.alert = None
        self.outage = None

    def _forget(self, ended: Alert) -> Alert:
        outage = self.outage
        self.leave_incident()
        if outage is None:
            return ended
        if ended.end_reason != RECOVERED:
            outage.end_reason = ended.end_reason
        if ended.ended_at and outage.ended_at and ended.ended_at > outage.ended_at:
            outage.slow_until = ended.ended_at
        return outage


def _update_scope(alert: Alert, report: SlowReport, routed_parts: AbstractSet[str]) -> None:
    """Make the scope as narrow as the slowness. Later it only widens, so that a mute of one place hides no other."""
    where = report.where
    is_one_part = where.is_limited_to_parts and len(where.parts) == 1
    places = {"zone": where.zone, "version": where.version}
    scope = {key: name for key, name in places.items() if name and (not alert.scope or alert.scope.get(key) == name)}
    of_part = scope_of_part(alert.service, where.parts[0]) if is_one_part else None
    if of_part and (not alert.scope or alert.scope.resource == of_part.resource):
        alert.scope = Scope(scope | dict(of_part))
    else:
        alert.scope = Scope(scope, service=alert.service)

    listed = [*where.parts[:MAX_LISTED_PARTS], *(routed_parts & set(where.parts))]
    alert.failing = [scope_of_part(alert.service, part) for part in sorted(set(listed))]
    if not where.is_limited_to_parts or len(where.parts) > MAX_LISTED_PARTS:
        alert.failing.append(Scope(scope, service=alert.service))
