"""Give a service one alert when its traffic fails, whether or not its checks fail too (pure).

At each tick, :mod:`cfa.detectors.traffic` reports the *failures*: one for each failing part, or the ``WHOLE`` service,
at each source. A failure is *due* once it has lasted for long enough to deserve a page or a ticket. It is dated by its
first and last *count*, each of which holds one writer's requests between two times. An *echo* is a failure of the whole
that only counts the other source's failing parts again, as when a load balancer sees one tenant's errors.

While traffic is involved, only the *joint* alert is grouped into an incident. The rules for checks go on opening and
ending their own alerts, which are then its *members* and have no incident. If one of those has paged first, the joint
alert takes over its incident. It ends when every member and every failure of traffic has ended, apart from muted parts.

At each tick, the service's monitor calls ``take_failures``, opens the alert if need be (``open`` or ``take_over``), and
calls ``follow_traffic``. It then calls ``follow_members``, as it also does when the checks are evaluated. That method
combines traffic and checks, and ends the alert. A page also goes through ``follow_coverage``. The ``alert`` that these
methods take is the rule's own, which the caller knows to exist.
"""

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from copy import replace

import msgspec

from cfa.alerts.model.alert import Alert, AlertCounts, Signal
from cfa.alerts.model.faults import FaultLog
from cfa.alerts.model.signs import CHECKS, signs_of
from cfa.alerts.model.summary import record_fault_of_checks
from cfa.alerts.traffic.cost import CostMeter
from cfa.alerts.traffic.coverage import Coverage
from cfa.alerts.traffic.ends import End, end_reason, ends_after_tick
from cfa.alerts.traffic.failure_scopes import listed_parts, scope_of_part
from cfa.alerts.traffic.muted_failures import MutedFailures, first_unmuted_start
from cfa.alerts.traffic.retrospect import Retrospect
from cfa.detectors.checks.downtime import DowntimeMeter
from cfa.detectors.traffic.model.report import WHOLE, Samples, TrafficFailure, TrafficReport
from cfa.detectors.traffic.model.thresholds import BACK_SECONDS, STOP_SECONDS
from cfa.incidents.evidence import TotalFailure
from cfa.incidents.recovery_reasons import RECOVERED, RECOVERY_REASONS
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.spans import Span
from fivenines_core.wire.incident import LEARNED_LATE
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.scope import Scope
from fivenines_core.wire.traffic import TRAFFIC_STOPPED, FailingTraffic, TrafficSource

SEVERE_SHARE = 0.5
"""From this share of failed requests on, a page gives a sustained failure as its reason, and not the error budget."""
LONE_CLIENT = "one_customer_alone"
"""The reason of the ticket for a small client that fails while the others work."""
OUTLASTED_SECONDS = 30.0
"""So long after the checks have recovered, the latest counts no longer describe their outage."""


class JointRule(msgspec.Struct, omit_defaults=True):
    """One service's joint alert, if it has one."""

    alert: Alert | None = None
    failures: list[TrafficFailure] = []
    """The open failures of its traffic, including those that are too short or too late to raise an alert."""
    meters: dict[str, CostMeter] = {}
    """The cost of the alert's failed requests, for the service (``WHOLE``) and for the parts that a message may name."""
    parts: list[str] = []
    """The failing parts that the incident lists."""
    muted: MutedFailures = msgspec.field(default_factory=MutedFailures)
    coverage: Coverage = msgspec.field(default_factory=Coverage)
    """The failures that the open page covers, as opposed to those that are news."""
    retrospect: Retrospect = msgspec.field(default_factory=Retrospect)
    """All that has failed during the alert, for the message that resolves it."""
    ends: list[End] = []
    """The reasons for which its failures have ended. They decide whether the service counts as recovered."""
    checks_up_since: Timestamp = NEVER
    """The latest recovery of a member."""
    last_count: Span | None = None
    """The time that the latest count with a failure covers, among the failures that keep the alert open."""
    fraction_of_last: float = 0.5
    """How much of that time the failure has probably lasted."""
    traffic_until: Timestamp = NEVER
    """The end of the latest count with a failure, among all failures."""
    errors_until: Timestamp = NEVER
    """The same without the stops, in which no request fails."""
    last_outage: Span | None = None
    """The start and end of the previous joint alert, if it was a page."""
    closed_at: Timestamp = NEVER
    """When an operator last resolved the alert."""

    # --- Opening ---

    def take_over(self, of_checks: Alert) -> None:
        """Make a copy of an alert of the checks the joint alert.

        The copy gets the incident. The original becomes a member, and keeps the downtime that it has measured.
        """
        self.alert = replace(of_checks, downtime=DowntimeMeter())
        of_checks.incident_id = None
        of_checks.fault_log = FaultLog()

    def open(self, service: str, due: Sequence[TrafficFailure]) -> Alert:
        """Open an alert for the traffic alone. ``due`` are the failures that deserve one."""
        first = min(due, key=lambda failure: failure.since)
        since = first.since
        self.muted.are_alone = all(failure.is_muted for failure in due)
        # The previous alert has accounted for all that failed in its time, apart from muted parts.
        if self.last_outage and not first.is_muted:
            _, ended_at = self.last_outage
            since = max(since, ended_at)
        # It starts as a ticket. ``_raise_severity`` makes it an outage that pages if a failure deserves that.
        self.alert = Alert(service=service, kind="chronic", severity="ticket", started_at=since, signs=[])
        return self.alert

    def end_as_learned_late(self, service: str, report: TrafficReport) -> Alert:
        """Return the ended alert of an outage that was over before its counts arrived.

        Call this on a new, empty rule, so that the service's open alert is left alone.
        """
        alert = self.open(service, report.failures)
        alert.kind = "outage"
        alert.traffic = report.description
        alert.scope = _scope_of(alert, report.description)
        for failure in report.failures:
            self.retrospect.count_ended(failure)
        alert.note = self.retrospect.note(alert, report.description, still_muted=())
        # Nothing shows when within a count its requests failed, so the outage is given the full time of its counts.
        alert.started_at, _ = min(failure.first_count for failure in report.failures)
        _, until = max(failure.last_count for failure in report.failures)
        alert.close(LEARNED_LATE, until)
        return alert

    # --- A tick of the traffic ---

    def take_failures(self, report: TrafficReport | None) -> None:
        """Note the open failures of a tick. Without any failure, there is no report."""
        self.failures = [failure for failure in report.failures if not failure.end_reason] if report else []
        self.muted.follow(report.failures if report else ())

    def follow_traffic(self, alert: Alert, report: TrafficReport, routed_parts: AbstractSet[str]) -> None:
        """Bring the alert up to date with a report, whose open failures are in ``failures`` already.

        ``routed_parts`` are named by a route or an escalation. They are listed however many other parts fail.
        """
        if unmuted_since := first_unmuted_start(self.failures):
            self._leave_out_muted(unmuted_since)
        reported = self.muted.remaining(report.failures)  # these include the failures that have just ended
        self.ends = ends_after_tick(self.ends, reported)
        for failure in reported:
            self.traffic_until = max(self.traffic_until, *failure.last_count)
            if not failure.is_stop:
                self.errors_until = max(self.errors_until, *failure.last_count)
        self._raise_severity(alert)
        for failure in reported:
            if failure.end_reason and failure.severity == alert.severity and not failure.echo_of:
                self.retrospect.count_ended(failure)

        failing = self._failing(alert)
        failed_in_tick = [failure for failure in failing if failure.has_failed_in_tick]
        self._update_description(alert, report.description, failed_in_tick)
        # One delivery of a buffered log may bring a failure's last requests together with its recovery. That failure is
        # no longer among the failing ones, but it still dates the end of the outage.
        of_same_severity = [each for each in reported if each.has_failed_in_tick and each.severity == alert.severity]
        self._follow_last_count([*failed_in_tick, *of_same_severity])
        self.parts = listed_parts([each for each in failing if each.is_due], report.parts_failing_alike, routed_parts)
        if failed_in_tick:
            alert.traffic_failed_at = max(alert.traffic_failed_at, *(each.failed_after for each in failed_in_tick))
            alert.traffic_late_seconds = min(each.least_late_seconds for each in failed_in_tick)
            self._add_signs(alert, report, is_due=any(each.is_due for each in failed_in_tick))

    def _update_description(
        self, alert: Alert, latest: FailingTraffic, failed_in_tick: Sequence[TrafficFailure]
    ) -> None:
        """Give the alert a tick's description of its traffic, unless the one that it has is better."""
        # Keep the old description during a recovery, and while only a slower source's echo still fails.
        has_own_failure = any(not failure.echo_of for failure in failed_in_tick)
        # A stop that is known to go on after the errors is all that is wrong now.
        has_outlasted_errors = self.traffic_until > self.errors_until + BACK_SECONDS
        is_outdated = alert.traffic and _is_outdated_stop(latest, alert.traffic) and not has_outlasted_errors
        if alert.traffic is None or (has_own_failure and not is_outdated):
            alert.traffic = _keeping_leads(alert.traffic, latest, failed_in_tick)
            self.retrospect.add(alert.traffic)

    def _raise_severity(self, alert: Alert) -> None:
        due = [failure for failure in self.failures if failure.is_due and failure.is_failing]
        if paging := [failure for failure in due if failure.severity == "page"]:
            self._leave_lone_client(alert, min(failure.since for failure in paging))
            _page(alert, _reason_to_page(paging))
        elif due and not alert.has_fired:
            # A failure that is due deserves only a ticket if a single client has it.
            alert.fire(LONE_CLIENT)

    def _leave_lone_client(self, alert: Alert, since: float) -> None:
        """If the alert is a lone client's ticket, start it anew at ``since``, with the failure that now pages.

        One client's failure is no outage, so its time and its cost must not count towards this one.
        """
        if alert.reason == LONE_CLIENT:
            alert.started_at = max(alert.started_at, since)
            alert.unbroken_since = None
            alert.down_seconds = 0.0
            self.retrospect = Retrospect()
            self.meters = {}
            self.last_count = None

    def _follow_last_count(self, failed_in_tick: Sequence[TrafficFailure]) -> None:
        """Bring ``last_count`` up to date, from which the end of the outage is dated."""
        for failure in self.failures:
            # A load balancer may first fail by itself, and later only echo the servers' failing tenants. That is
            # noticed once the servers explain all of its latest requests (its ``level``). So its own failure is taken
            # to have ended in the first count of those requests.
            # The coverage is updated after this, and drops echoes. One that it still has was no echo a tick ago.
            has_become_echo = failure.echo_of and failure.series in self.coverage.covered
            if has_become_echo:
                self.last_count = (failure.level.since, failure.level.since + failure.sample_seconds)
        for failure in failed_in_tick:
            # An echo must not prolong the outage, because it goes on for as long as any muted tenant in it fails.
            if self.last_count is None or (failure.last_count >= self.last_count and not failure.echo_of):
                self.last_count = failure.last_count
                self.fraction_of_last = failure.fraction_of_last

    def _leave_out_muted(self, since: float) -> None:
        """Make the alert one about the failures that are not muted, of which the first began at ``since``."""
        if self.muted.are_alone:
            self.retrospect.unmuted_since = since
        self.muted.leave_out(self.failures)
        for failure in self.failures:
            if failure.is_muted:
                self.retrospect.leave_out(failure.part)

    def follow_coverage(
        self, alert: Alert, report: TrafficReport, checks: TotalFailure | None, told_at: float, now: float
    ) -> None:
        """Look for failures that the open page does not cover.

        ``checks`` describes the member that would page by itself, if any. ``told_at`` is when people last had news of
        the service.
        """
        self.coverage.follow(report, checks, told_at, now)
        paging = [each for each in report.failures if each.severity == "page" and not each.echo_of]
        alert.fault_log.follow_traffic(paging, report.description, now)
        if alert.traffic:
            alert.traffic = replace(
                alert.traffic,
                further_parts=tuple(self.coverage.further_parts),
                further_routes=tuple(self.coverage.routes.further),
            )

    def _add_signs(self, alert: Alert, report: TrafficReport, *, is_due: bool) -> None:
        """Record which sources and parts fail. By these *signs* the outage is recognised if it returns."""
        signs = signs_of(report, self.parts)
        # The checks fail if they have failing targets, and have not recovered since the current stretch began.
        do_checks_fail = bool(alert.targets) and self.checks_up_since < (alert.unbroken_since or NEVER)
        if do_checks_fail:
            # Traffic that fails with the checks is part of their outage, even if it did not notice the last one.
            alert.signs = sorted({*alert.signs, *signs})
        elif is_due:
            self._record_failing(alert, members=())
            alert.add_signs(signs)

    def _keeping_open(self, alert: Alert) -> list[TrafficFailure]:
        """Return the failures that keep the alert open. A page does not wait for what deserves only a ticket."""
        failures = self.muted.remaining(self.failures)
        if alert.severity == "page":
            return [failure for failure in failures if failure.severity != "ticket"]
        return failures

    def _failing(self, alert: Alert) -> list[TrafficFailure]:
        """Return the alert's failures that are still going on. One that is not yet due counts only if checks fail."""
        failing = [failure for failure in self._keeping_open(alert) if failure.is_failing]
        are_checks_failing = bool(alert.targets) and alert.recovered_at is None
        return [failure for failure in failing if failure.is_due or are_checks_failing]

    # --- The cost ---

    def start_meters(self) -> dict[str, float]:
        """Give a cost meter to everything that a message may name: the whole service, and its worst parts.

        In the methods for the cost, ``part_or_whole`` is only a name, that of a part or ``WHOLE``, whatever the source.

        Return the names that had no meter, each with the time from which its cost counts.
        """
        alert = self.alert
        if alert is None or alert.traffic is None:
            return {}
        names = [WHOLE]
        for traffic in (alert.traffic, self.retrospect.describe(alert.traffic)):
            if traffic.part_count:
                names += [part.name for part in traffic.worst_parts]
        new = {name: self._cost_since(alert, name) for name in names if name not in self.meters}
        self.meters = {name: meter for name, meter in self.meters.items() if name in names}
        self.meters |= {name: CostMeter(origin=float(interval_of(since))) for name, since in new.items()}
        return new

    def _cost_since(self, alert: Alert, part_or_whole: str) -> float:
        """Return from when the failed requests of a part or the whole count towards the alert's cost.

        That is from the alert's start, or from the earlier time to which its failure was traced back. The
        time of the previous outage is left out, unless the alert itself starts within it, as that of a silenced tenant
        may.
        """
        of_part = [failure for failure in self._failing(alert) if part_or_whole in (WHOLE, failure.part)]
        traced_to = min((failure.traced_to for failure in of_part), default=alert.started_at)
        _, last_outage_ended_at = self.last_outage or (NEVER, NEVER)
        return min(alert.started_at, max(traced_to, last_outage_ended_at))

    def measure(self, part_or_whole: str, counts: Mapping[TrafficSource, Samples], readable: Sequence[Span]) -> None:
        """Add some counts of a part or the whole to the alert's cost. Only ``readable`` time can be downtime."""
        self.meters[part_or_whole].add(counts, readable)
        if self.alert:
            others = {name: cost for name, cost in self.alert.cost.items() if name in self.meters}
            self.alert.cost = others | {part_or_whole: self.meters[part_or_whole].stretches()}

    # --- The members ---

    def record_member_end(self, member: Alert) -> None:
        """Note that an alert of the checks has ended."""
        if self.alert and member.has_fired and member.ended_at:
            self.alert.fault_log.end_checks(member.ended_at)
        if member.has_fired and member.end_reason in RECOVERY_REASONS:
            self.checks_up_since = max(self.checks_up_since, member.ended_at or NEVER)
            recovery = End(source="checks", part=WHOLE, reason=RECOVERED)
            self.ends = list(dict.fromkeys([*self.ends, recovery]))  # without duplicates

    def follow_members(self, alert: Alert, members: Sequence[Alert], now: float) -> bool:
        """Bring the alert up to date with its open members, and return whether it has ended.

        If the checks have both an outage alert and a chronic one, the outage is the first of ``members``.
        """
        fired = [member for member in members if member.has_fired]
        for member in fired:
            self.checks_up_since = max(self.checks_up_since, member.recovered_at or NEVER)
            if member.severity == "page":
                self._leave_lone_client(alert, member.started_at)
                _page(alert, member.reason)
                self._leave_out_muted(member.started_at)
        if fired and fired[0].severity == "page":
            record_fault_of_checks(alert, fired[0], now)
        self._record_failing(alert, fired)
        self._show_checks(alert, fired)
        if alert.is_failing:
            if alert.traffic:
                is_over = not any(failure.is_failing for failure in self.failures)
                alert.traffic = replace(alert.traffic, is_over=is_over)
            self._update_scope(alert, [member for member in fired if member.is_failing])
            return False

        # Nothing fails now. It remains to record the recovery, and to decide whether the alert can end.
        if all(member.recovered_at for member in fired):
            alert.record_recovery(self._up_since(alert))
            if alert.returns:
                # The next failure is a return, which pages only if it lasts. None keeps the coverage from also
                # reporting it as news: the coverage then counts all that fails at its next tick as known.
                self.coverage.told_at = None
        # The alert of a flapping service stays open for a while, to see whether this recovery lasts.
        is_watched_return = alert.returns is not None and now - self._up_since(alert) < alert.recovery_seconds
        reason = end_reason(self.ends)
        if members or self._keeping_open(alert) or (is_watched_return and reason == RECOVERED):
            return False
        self._end(alert, reason)
        return True

    def _end(self, alert: Alert, reason: str) -> None:
        """End the alert, with a description of all that has failed during it."""
        if alert.traffic:
            still_muted = {failure.part for failure in self.failures if failure.is_muted and failure.is_failing}
            alert.traffic = self.retrospect.describe(alert.traffic)
            alert.note = self.retrospect.note(alert, alert.traffic, sorted(still_muted - {WHOLE})) or alert.note
        alert.end(Signal.RECOVERED, self._up_since(alert), reason)
        self.forget(alert)

    def _record_failing(self, alert: Alert, members: Sequence[Alert]) -> None:
        """Set whether the alert is failing, and over which time, from its traffic and ``members``."""
        spans = [(max(failure.since, alert.started_at), failure.until) for failure in self._failing(alert)]
        for member in members:
            if member.is_failing:
                since = member.unbroken_since or member.started_at
                spans.append((since, since + member.down_seconds))
        alert.is_failing = bool(spans)
        if spans:
            alert.record_failing(min(since for since, _ in spans), max(until for _, until in spans))
        if any(member.is_failing for member in members):
            alert.add_signs([CHECKS])

    def _show_checks(self, alert: Alert, fired: Sequence[Alert]) -> None:
        """Copy the failing checks from the first member. Clear them if only requests have failed for a while."""
        do_checks_work = all(member.recovered_at for member in fired)
        if do_checks_work and alert.traffic_failed_at > self.checks_up_since + OUTLASTED_SECONDS:
            alert.targets = []
            alert.counts = AlertCounts()
            alert.down_span = None
        elif fired:
            alert.targets = list(fired[0].targets)
            alert.counts = fired[0].counts
            alert.checks_failed_since = fired[0].started_at
            alert.down_span = fired[0].down_span

    def _update_scope(self, alert: Alert, failing_members: Sequence[Alert]) -> None:
        """Set the scope of each failure, and the narrowest scope that holds them all. Traffic counts once it is due."""
        due = [failure for failure in self._failing(alert) if failure.is_due]
        scopes = [member.scope for member in failing_members]  # one for each member, and one for all of the traffic
        of_each_failure = [Scope(member.scope, check=key.check) for member in failing_members for key in member.targets]
        if alert.traffic and due:
            traffic_scope = _scope_of(alert, alert.traffic)
            scopes.append(traffic_scope)
            if any(failure.is_general for failure in due):  # it is not limited to certain parts
                of_each_failure.append(traffic_scope)
            of_each_failure += [scope_of_part(alert.service, part) for part in self.parts]
        # Counts lag behind probes. Traffic that still fails just after the checks have recovered keeps their scope.
        is_last_of_checks_outage = bool(alert.targets) and not failing_members
        if is_last_of_checks_outage or not scopes:
            return
        # Remove duplicates: a check is listed once for each of its failing addresses.
        alert.failing = list({tuple(scope.items()): scope for scope in of_each_failure}.values())
        first = scopes[0]
        if all(scope == first for scope in scopes):
            alert.scope = first
        elif first.zone and all(scope.zone == first.zone for scope in scopes):
            alert.scope = Scope(zone=first.zone, service=alert.service)
        else:
            alert.scope = Scope(service=alert.service)

    # --- Ending ---

    def has_traffic_recovered_after(self, at: float) -> bool:
        """Return whether all failures of the traffic have ended in a recovery, and had lasted until about ``at``."""
        return not self.failures and end_reason(self.ends) == RECOVERED and at <= self.traffic_until + RECOVERY_SECONDS

    def _up_since(self, alert: Alert) -> float:
        """Return the end of the outage.

        The recovery of the checks is known to the second, so it is preferred. But if the last count with a failure
        began after that recovery, the end is estimated from that count.
        """
        since, until = self.last_count or (NEVER, NEVER)
        likely_end = since + self.fraction_of_last * (until - since)
        have_requests_failed_later = since > self.checks_up_since
        ended_at = likely_end if have_requests_failed_later else self.checks_up_since
        return max(alert.started_at, ended_at)

    def forget(self, alert: Alert) -> None:
        """Forget the alert, which has ended."""
        if alert.severity == "page":
            self.last_outage = (alert.started_at, alert.ended_at or alert.started_at)
        alert.last_count = self.last_count
        self.alert = None
        self.meters = {}
        self.muted = MutedFailures()
        self.coverage = Coverage()
        self.retrospect = Retrospect()
        self.ends = []
        self.checks_up_since = NEVER
        self.last_count = None


def _reason_to_page(failures: Sequence[TrafficFailure]) -> str:
    if any(failure.is_stop for failure in failures):
        return TRAFFIC_STOPPED
    is_severe = any(failure.share >= SEVERE_SHARE for failure in failures)
    return "evidence_and_sustained_failure" if is_severe else "evidence_and_budget_at_risk"


def _page(alert: Alert, reason: str) -> None:
    """Make the alert a page, if it is not one yet."""
    alert.kind = "outage"
    if alert.severity != "page" or not alert.has_fired:
        alert.severity = "page"
        alert.fire(reason)


def _scope_of(alert: Alert, traffic: FailingTraffic) -> Scope:
    if traffic.only_part:
        return scope_of_part(alert.service, traffic.only_part)
    # A zone's share of the failures varies by chance. The scope must not follow that back and forth.
    if traffic.zone and (not alert.scope or alert.scope.zone == traffic.zone):
        return Scope(zone=traffic.zone, service=alert.service)
    return Scope(service=alert.service)


def _is_outdated_stop(latest: FailingTraffic, shown: FailingTraffic) -> bool:
    """Return whether ``latest`` describes a stop that came before the errors that the alert has ``shown``.

    Suppose that requests stop at 12:00, and come back as errors at 12:05. The stop is still reported until its end is
    confirmed, but the alert must not go back to saying that requests have stopped.
    """
    return latest.has_stopped and not shown.has_stopped and latest.since + STOP_SECONDS <= shown.since


def _keeping_leads(
    earlier: FailingTraffic | None, latest: FailingTraffic, current: Sequence[TrafficFailure]
) -> FailingTraffic:
    """Return the ``latest`` description, with the leads of the ``earlier`` one if it has none, as after a restart.

    The earlier leads are kept only if they are about the same failure, and still hold for all ``current`` failures.
    """
    if earlier is None or earlier.leads is None or earlier.since != latest.since or latest.leads:
        return latest
    if not all(earlier.leads.hold_at(failure.failed_after) for failure in current):
        return latest
    return replace(latest, leads=earlier.leads)
