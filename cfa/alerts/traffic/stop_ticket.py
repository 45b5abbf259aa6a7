"""Keep a service's one ticket for requests that have stopped, where that does not page (pure).

It is an alert of its own, so it neither becomes a page nor hides one.
"""

import msgspec

from cfa.alerts.model.alert import Alert, Signal
from cfa.alerts.traffic.failure_scopes import scope_of_part
from cfa.detectors.traffic.model.report import StopReport
from cfa.incidents.removal import NO_LONGER_WATCHED
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import TRAFFIC_STOPPED


class StopTicketRule(msgspec.Struct, omit_defaults=True):
    """The ticket, if the service has one."""

    alert: Alert | None = None
    resolved_at: Timestamp = NEVER

    def follow(self, service: str, stop: StopReport | None, now: float) -> list[Alert]:
        """Take in a tick, and return the ticket if it has ended."""
        if stop is None:  # as a rule there is no ticket either, unless its stop has vanished without an end
            return self._end(now, NO_LONGER_WATCHED)
        if stop.end_reason:
            return self._end(stop.until, stop.end_reason)
        if self.alert is None and stop.description.since > self.resolved_at:
            self.alert = Alert(service=service, kind="silent", severity="ticket", started_at=stop.description.since)
            self.alert.scope = Scope(service=service)
            self.alert.fire(TRAFFIC_STOPPED)
        if self.alert:
            self.alert.traffic = stop.description
            self.alert.traffic_failed_at = stop.until
            self.alert.failing = [self.alert.scope, *(scope_of_part(service, part) for part in stop.parts)]
        return []

    def _end(self, at: float, reason: str) -> list[Alert]:
        alert = self.alert
        if alert is None:
            return []
        self.alert = None
        alert.end(Signal.RECOVERED, at, reason)
        return [alert]

    def forget(self, now: float) -> None:
        """Forget a ticket that was resolved by hand. Only a new stop opens another."""
        self.alert = None
        self.resolved_at = now
