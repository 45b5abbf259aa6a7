"""Keep a service's one ticket for standing errors (pure).

Standing errors spend the error budget without paging, or have paged and were never fixed. Their ticket is an alert of
its own, so it neither pages nor hides a page. A part is *dead* if all of its requests fail.
"""

from collections.abc import Set as AbstractSet
from dataclasses import replace

import msgspec

from cfa.alerts.model.alert import Alert, Signal
from cfa.alerts.traffic.failure_scopes import scope_of_part
from cfa.detectors.traffic.model.report import StandingReport
from cfa.incidents.recovery_reasons import RECOVERED, STANDING_ERRORS
from cfa.incidents.removal import NO_RECENT_RESULTS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import MAX_WORST_PARTS

UPDATE_SECONDS = 86_400.0
NEWLY_DEAD_SECONDS = 3_300.0
"""A newly dead part is named within the hour, including the minutes that the detector waits."""


class StandingRule(msgspec.Struct, omit_defaults=True):
    """The ticket, if the service has one."""

    alert: Alert | None = None
    told_at: Timestamp = NEVER
    """When it was last opened, updated or resolved by hand."""
    dead_parts: set[str] = set()
    """The dead parts since its last daily update. One that dies again and again is news only once."""
    moved_count: int | None = None
    """How many failures had moved from a page to this ticket at the last report. None before the first report."""

    def follow(self, service: str, report: StandingReport, routed_parts: AbstractSet[str], now: float) -> list[Alert]:
        """Take in a report, and return the ticket if it has ended.

        The ticket is updated once a day, or sooner if another part is dead or a page has moved here. ``routed_parts``
        are the parts that a notification route or an escalation names.
        """
        if report.description is None:
            return self._end(report, now)
        if self.alert:
            self.alert.traffic_failed_at = max(self.alert.traffic_failed_at, report.failed_after)
        newly_dead = [part for part in report.dead_parts if part.name not in self.dead_parts]
        # If a page has ended by moving here, its last message points to this ticket, so the ticket is updated at once.
        has_gained_page = self.moved_count is not None and report.moved_count > self.moved_count
        self.moved_count = report.moved_count
        pause_seconds = NEWLY_DEAD_SECONDS if newly_dead else UPDATE_SECONDS
        if not has_gained_page and now - self.told_at < pause_seconds:
            return []

        if self.alert is None:
            self.alert = Alert(service=service, kind="standing", severity="ticket", started_at=report.description.since)
            self.alert.fire(STANDING_ERRORS)
        worst = list(dict.fromkeys([*newly_dead, *report.description.worst_parts]))
        self.alert.traffic = replace(report.description, worst_parts=tuple(worst[:MAX_WORST_PARTS]))
        self.alert.scope = Scope(service=service)
        routed = [scope_of_part(service, part) for part in report.parts if part in routed_parts]
        self.alert.failing = [self.alert.scope, *routed]
        if now - self.told_at >= UPDATE_SECONDS:
            self.dead_parts = set()
        self.told_at = now
        self.dead_parts.update(part.name for part in report.dead_parts)
        return []

    def _end(self, report: StandingReport, now: float) -> list[Alert]:
        alert = self.alert
        self.alert = None
        self.told_at = NEVER
        self.dead_parts = set()
        if alert is None:
            return []
        alert.end(Signal.RECOVERED, now, RECOVERED if report.has_successes else NO_RECENT_RESULTS)
        return [alert]

    def forget(self, now: float) -> None:
        """Forget a ticket that was resolved by hand. The day's errors remain, so it comes back with its next update."""
        self.alert = None
        self.told_at = now
