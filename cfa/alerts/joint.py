"""Give a service one alert when its traffic fails, whether or not its checks fail too (pure).

While traffic is involved, grouping sees only the *joint* alert. The rules for checks go on opening and ending their own
alerts, which are then its *members* and have no incident. If one of those has paged first, the joint alert takes over
its incident. It ends when every member and every failure of traffic has.
"""

from collections.abc import Sequence
from dataclasses import replace
from operator import attrgetter

import msgspec

from cfa.alerts.alert import Alert, AlertCounts, Signal
from cfa.alerts.next_fault import PagedFault
from cfa.alerts.traffic_worsening import TrafficWorsening
from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.detectors.traffic.report import WHOLE, TrafficFailure, TrafficReport
from cfa.incidents.recovery_reasons import RECOVERED, RECOVERY_REASONS
from cfa.statistics.spans import Span, Stretch
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.traffic import EvidenceSource, FailingTraffic

SEVERE_SHARE = 0.5
MAX_FURTHER_PARTS = 3
OUTLASTED_SECONDS = 30.0
"""So long after the checks have recovered, the latest counts no longer describe their outage."""


class _End(msgspec.Struct, frozen=True):
    """The reason for which one source stopped reporting the failure of a part."""

    source: EvidenceSource
    part: str
    reason: str


class JointRule(msgspec.Struct, omit_defaults=True):
    """One service's joint alert, if it has one."""

    alert: Alert | None = None
    failures: list[TrafficFailure] = []
    """The open failures of its traffic, including those that are too short or too late to raise an alert."""
    stretches: list[Stretch] = []
    """Their downtime."""
    worsening: TrafficWorsening | None = None
    """None until the alert is a page."""
    at_its_worst: FailingTraffic | None = None
    """The description for the all-clear, in case the latest is only that of the failure's tail."""
    ends: list[_End] = []
    checks_up_since: Timestamp = NEVER
    """The latest recovery of a member."""
    last_count: Span | None = None
    """The time that the latest count with a failure covers, among the failures that keep the alert open."""
    traffic_until: Timestamp = NEVER
    """The end of the latest count with a failure, among all failures."""
    last_outage: Span | None = None
    """The start and end of the previous joint alert, if it was a page."""
    closed_at: Timestamp = NEVER
    """When an operator last resolved the alert."""

    # --- Opening ---

    def take_over(self, leader: Alert) -> None:
        """Go on with an alert of the checks, in its incident. ``leader`` becomes a member."""
        self.alert = msgspec.structs.replace(leader, downtime=DowntimeMeter())
        leader.incident_id = None

    def open(self, service: str, since: float) -> None:
        """Open an alert for the traffic alone."""
        if self.last_outage:
            _, ended_at = self.last_outage
            since = max(since, ended_at)
        self.alert = Alert(service=service, kind="chronic", severity="ticket", started_at=since, signs=[])

    # --- A tick of the traffic ---

    def follow_traffic(self, alert: Alert, report: TrafficReport) -> None:
        """Bring the alert up to date with a report, whose open failures are in ``failures`` already."""
        for failure in report.failures:
            self._set_end(failure.source, failure.part, failure.end_reason)
            self.traffic_until = max(self.traffic_until, *failure.last_count)

        due = [failure for failure in self.failures if failure.is_due and failure.is_failing]
        if paging := [failure for failure in due if failure.severity == "page"]:
            is_severe = any(failure.share >= SEVERE_SHARE for failure in paging)
            _page(alert, "evidence_and_sustained_failure" if is_severe else "evidence_and_budget_at_risk")
        elif due and not alert.has_fired:
            is_lone_client = report.description.lone_client is not None
            alert.fire("one_customer_alone" if is_lone_client else "evidence_without_materiality")

        current = [failure for failure in self._failing(alert) if failure.has_failed_in_tick]
        # During a recovery, the description stays that of the failure.
        if current or alert.traffic is None:
            alert.traffic = report.description
            self.at_its_worst = max(
                report.description, self.at_its_worst or report.description, key=attrgetter("share")
            )
        for failure in current:
            self.last_count = max(self.last_count or failure.last_count, failure.last_count)
            alert.traffic_failed_at = max(alert.traffic_failed_at, failure.failed_after)
        if current:
            self._add_signs(alert, report, is_due=any(failure.is_due for failure in current))

    def follow_worsening(self, alert: Alert, report: TrafficReport, told_at: float, now: float) -> None:
        """Compare a page's traffic with how it was at ``told_at``, when people last had news of the service."""
        self.worsening = self.worsening or TrafficWorsening()
        self.worsening.follow(report, told_at, now)
        if alert.returns and not alert.is_failing:
            self.worsening.paged = PagedFault()  # the flapping rule decides about the next failure
        if alert.traffic:
            latest = self.worsening.further_parts[-MAX_FURTHER_PARTS:]
            alert.traffic = replace(alert.traffic, further_parts=tuple(latest))

    def _add_signs(self, alert: Alert, report: TrafficReport, *, is_due: bool) -> None:
        signs = [source.name for source in report.description.sources]
        signs += [f"part {part}" for part in report.parts]
        do_checks_fail = bool(alert.targets) and self.checks_up_since < (alert.unbroken_since or NEVER)
        if do_checks_fail:
            # Traffic that fails with the checks is part of their outage, even if it did not notice the last one.
            alert.signs = sorted({*alert.signs, *signs})
        elif is_due:
            self._record_failing(alert, members=())
            alert.add_signs(signs)

    def _holding(self, alert: Alert) -> list[TrafficFailure]:
        """Return the failures that keep the alert open. A page does not wait for what deserves only a ticket."""
        if alert.severity == "page":
            return [failure for failure in self.failures if failure.severity != "ticket"]
        return self.failures

    def _failing(self, alert: Alert) -> list[TrafficFailure]:
        """Return those of them that fail now. After a recovery, a burst counts only once it has lasted."""
        failing = [failure for failure in self._holding(alert) if failure.is_failing]
        return [failure for failure in failing if failure.is_due or alert.recovered_at is None]

    # --- The members ---

    def record_member_end(self, member: Alert) -> None:
        """Note that an alert of the checks has ended."""
        if member.has_fired and member.end_reason in RECOVERY_REASONS:
            self.checks_up_since = max(self.checks_up_since, member.ended_at or NEVER)
            self._set_end("checks", WHOLE, RECOVERED)

    def follow_members(self, alert: Alert, members: Sequence[Alert], now: float) -> bool:
        """Bring the alert up to date with its open members, outage first. Return whether it has ended."""
        fired = [member for member in members if member.has_fired]
        for member in fired:
            self.checks_up_since = max(self.checks_up_since, member.recovered_at or NEVER)
            if member.severity == "page":
                _page(alert, member.reason)
        self._record_failing(alert, fired)
        self._show_checks(alert, fired)
        if alert.is_failing:
            self._update_scope(alert, [member for member in fired if member.is_failing])
            return False

        if all(member.recovered_at for member in fired):
            alert.record_recovery(self._up_since(alert))
        is_watched_return = alert.returns is not None and now - self._up_since(alert) < alert.recovery_seconds
        reason = self._end_reason()
        if members or self._holding(alert) or (is_watched_return and reason == RECOVERED):
            return False
        if alert.traffic and self.at_its_worst and self.at_its_worst.share > 2 * alert.traffic.share:
            alert.traffic = self.at_its_worst
        alert.end(Signal.RECOVERED, self._up_since(alert), reason)
        self.forget(alert)
        return True

    def _record_failing(self, alert: Alert, members: Sequence[Alert]) -> None:
        spans = [(max(failure.since, alert.started_at), failure.until) for failure in self._failing(alert)]
        for member in members:
            if member.is_failing:
                since = member.unbroken_since or member.started_at
                spans.append((since, since + member.down_seconds))
        alert.is_failing = bool(spans)
        if spans:
            alert.record_failing(min(since for since, _ in spans), max(until for _, until in spans))
        if any(member.is_failing for member in members):
            alert.add_signs(["checks"])

    def _show_checks(self, alert: Alert, fired: Sequence[Alert]) -> None:
        """Describe the failing checks by the first member, until the traffic has outlasted them."""
        do_checks_work = all(member.recovered_at for member in fired)
        if do_checks_work and alert.traffic_failed_at > self.checks_up_since + OUTLASTED_SECONDS:
            alert.targets = []
            alert.counts = AlertCounts()
            alert.down_span = None
        elif fired:
            alert.targets = list(fired[0].targets)
            alert.counts = fired[0].counts
            alert.down_span = fired[0].down_span

    def _update_scope(self, alert: Alert, failing_members: Sequence[Alert]) -> None:
        """Set the narrowest scope that holds all that fails. Traffic widens it only once it has lasted."""
        scopes = [member.scope for member in failing_members]
        is_last_of_checks_outage = bool(alert.targets) and not failing_members
        if is_last_of_checks_outage:
            return
        if alert.traffic and any(failure.is_due for failure in self._failing(alert)):
            scopes.append(_scope_of(alert, alert.traffic))
        if not scopes:
            return
        first = scopes[0]
        if all(scope == first for scope in scopes):
            alert.scope = first
        elif "zone" in first and all(scope.get("zone") == first["zone"] for scope in scopes):
            alert.scope = {"zone": first["zone"], "service": alert.service}
        else:
            alert.scope = {"service": alert.service}

    # --- Ending ---

    def has_traffic_recovered_after(self, at: float) -> bool:
        """Return whether all failures of the traffic have ended in a recovery, and had lasted until about ``at``."""
        return not self.failures and self._end_reason() == RECOVERED and at <= self.traffic_until + RECOVERY_SECONDS

    def _up_since(self, alert: Alert) -> float:
        """Return the end of the outage. Checks know it to the second, unless requests surely failed after that."""
        since, until = self.last_count or (NEVER, NEVER)
        ended_at = (since + until) / 2 if since > self.checks_up_since else self.checks_up_since
        return max(alert.started_at, ended_at)

    def _set_end(self, source: EvidenceSource, part: str, reason: str) -> None:
        """Note how a failure has ended. An empty reason says that it is open."""
        self.ends = [end for end in self.ends if (end.source, end.part) != (source, part)]
        if reason:
            self.ends.append(_End(source, part, reason))

    def _end_reason(self) -> str:
        """Return ``RECOVERED``, unless a failure has ended without good requests, and no other source has had any."""
        recovered = [end for end in self.ends if end.reason == RECOVERED]
        unconfirmed = [end for end in self.ends if end.reason != RECOVERED]
        silent_sources = {end.source for end in unconfirmed if end.part == WHOLE}
        for end in unconfirmed:
            # If a failing tenant gives up, the whole looks healthy again. That says nothing about the tenant.
            shown_by = {end.part, WHOLE} if end.source in silent_sources else {end.part}
            if not any(other.source != end.source and other.part in shown_by for other in recovered):
                return end.reason
        return RECOVERED

    def forget(self, alert: Alert) -> None:
        """Forget the alert, which has ended."""
        if alert.severity == "page":
            self.last_outage = (alert.started_at, alert.ended_at or alert.started_at)
        self.alert = None
        self.worsening = None
        self.at_its_worst = None
        self.ends = []
        self.checks_up_since = NEVER
        self.last_count = None


def _page(alert: Alert, reason: str) -> None:
    """Make the alert a page, if it is not one yet."""
    alert.kind = "outage"
    if alert.severity != "page" or not alert.has_fired:
        alert.severity = "page"
        alert.fire(reason)


def _scope_of(alert: Alert, traffic: FailingTraffic) -> dict[str, str]:
    if traffic.only_part:
        return {"table": f"{alert.service}/{traffic.only_part}"}
    # A zone's share of the failures varies by chance. The scope must not follow that back and forth.
    if traffic.zone and (not alert.scope or alert.scope.get("zone") == traffic.zone):
        return {"zone": traffic.zone, "service": alert.service}
    return {"service": alert.service}
