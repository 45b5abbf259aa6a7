"""Pass one service's results to its votes, and the votes to the rule of each kind of alert (pure).

A target with a recent failure is a *suspect*. A probe is *planned* if it follows the schedule, and is not a retry.
There are three kinds of alert, each with its own rule:

* :mod:`~cfa.alerts.checks.outage`: enough locations see the service fail.
* :mod:`~cfa.alerts.checks.location`: one location cannot reach it, while the others can.
* :mod:`~cfa.alerts.checks.chronic`: single probes fail now and then, more often than the objective allows. Such a
  failure is held as ``isolated`` for a moment, and counts only if no outage follows it.

While the service's real requests fail, one :mod:`~cfa.alerts.traffic.joint` alert stands for them and its checks. Failed
requests that do not page have a :mod:`~cfa.alerts.traffic.standing` alert beside that. Requests that have stopped without
paging have a *silent* alert (:mod:`~cfa.alerts.traffic.stop_ticket`), which has nothing to do with a silence.
Slow responses have the alert in :mod:`~cfa.alerts.slow.rule`.

A monitor sees no other service, so nothing that happens elsewhere can prevent or delay its alerts. An alert is usually
ended by its rule. It also ends if an operator resolves it, if its check is removed, if its failures prove to be false,
or if its address has left DNS and the check works at the other addresses.
"""

from collections.abc import Callable

import msgspec

from cfa.alerts.checks import from_votes
from cfa.alerts.checks.chronic import WORSE_SHARE, ChronicRule
from cfa.alerts.checks.late import LateResults
from cfa.alerts.checks.location import LocationRule
from cfa.alerts.checks.outage import OutageRule, mark_as_partial
from cfa.alerts.model.alert import Alert
from cfa.alerts.per_service.status import ServiceStatus, status_of
from cfa.alerts.slow.rule import SlowRule
from cfa.alerts.traffic.joint import JointRule
from cfa.alerts.traffic.standing import StandingRule
from cfa.alerts.traffic.stop_ticket import StopTicketRule
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.target import NO_ADDRESS, Target, TargetKey
from cfa.detectors.checks.votes import ServiceVotes, VotesState
from cfa.detectors.traffic.model.report import StandingReport, StopReport, TrafficFailure, TrafficReport
from cfa.incidents.recovery_reasons import RECOVERED
from cfa.incidents.removal import NO_LONGER_WATCHED
from fivenines_core.model.resources import ProbedTarget
from fivenines_core.wire.marks import NEVER
from fivenines_core.wire.series import CutOff

SAME_FAULT_SECONDS = 300.0
"""A chronic alert that began longer than this before the traffic failed is about another fault."""


class MonitorState(msgspec.Struct, array_like=True):
    """Everything that a snapshot stores of one service."""

    votes: VotesState = msgspec.field(default_factory=VotesState)
    outage: OutageRule = msgspec.field(default_factory=OutageRule)
    location: LocationRule = msgspec.field(default_factory=LocationRule)
    chronic: ChronicRule = msgspec.field(default_factory=ChronicRule)
    joint: JointRule = msgspec.field(default_factory=JointRule)
    standing: StandingRule = msgspec.field(default_factory=StandingRule)
    silent: StopTicketRule = msgspec.field(default_factory=StopTicketRule)
    slow: SlowRule = msgspec.field(default_factory=SlowRule)


class ServiceMonitor:
    """The votes and alerts of one service. Alerts that have ended are kept until they are taken."""

    __slots__ = (
        "_chronic",
        "_ended",
        "_ended_members",
        "_late_downtime",
        "_location",
        "_outage",
        "joint",
        "results",
        "silent",
        "slow",
        "standing",
        "votes",
    )

    def __init__(self, votes: ServiceVotes, state: MonitorState) -> None:
        self.votes = votes
        self.results = self.votes.results
        self._outage = state.outage
        self._location = state.location
        self._chronic = state.chronic
        self.joint = state.joint
        self.standing = state.standing
        self.silent = state.silent
        self.slow = state.slow
        self._ended: list[Alert] = []
        self._ended_members: list[Alert] = []
        self._late_downtime: list[Alert] = []

    def stored(self) -> MonitorState:
        """Return the state to store in a snapshot."""
        return MonitorState(
            self.votes.stored(),
            self._outage,
            self._location,
            self._chronic,
            self.joint,
            self.standing,
            self.silent,
            self.slow,
        )

    @property
    def alerts(self) -> list[Alert]:
        """The open alerts that go into incidents, pending or firing."""
        by_themselves = [alert for alert in self.check_alerts if not self._is_member(alert)]
        slow = None if self.has_slow_page_failed else self.slow.alert
        alerts = (self.joint.alert, *by_themselves, self.standing.alert, self.silent.alert, slow)
        return [alert for alert in alerts if alert]

    @property
    def outages(self) -> list[Alert]:
        """Those of its ``alerts`` that are outages, and have fired."""
        return [alert for alert in self.alerts if alert.kind == "outage" and alert.has_fired]

    @property
    def has_slow_page_failed(self) -> bool:
        """True while an outage has the incident of the page for slow responses, and stands for both."""
        if not (self.slow.alert and self.slow.alert.incident_id):
            return False
        outages = (self.joint.alert, self._outage.alert)
        return any(outage and outage.incident_id == self.slow.alert.incident_id for outage in outages)

    @property
    def members(self) -> list[Alert]:
        """The open alerts of checks for which the joint alert stands."""
        return [alert for alert in self.check_alerts if self._is_member(alert)]

    def _is_member(self, alert: Alert) -> bool:
        """Return whether the joint alert stands for an alert of the checks. One with its own incident stays apart."""
        return self.joint.alert is not None and alert.kind != "location" and alert.incident_id is None

    @property
    def check_alerts(self) -> list[Alert]:
        """The open alerts of the rules for checks."""
        return [alert for alert in (self._outage.alert, *self._location.alerts.values(), self._chronic.alert) if alert]

    @property
    def is_quiet(self) -> bool:
        """True if nothing can change until the next failure."""
        if self.votes.suspects or self._location.alerts or self._chronic.alert or self._chronic.isolated:
            return False
        return self._outage.is_quiet and not (
            self.joint.alert or self.standing.alert or self.silent.alert or self.slow.alert
        )

    @property
    def has_news(self) -> bool:
        """True if an alert has ended, or fires and has no incident yet."""
        return bool(self._ended) or any(alert.has_fired and alert.incident_id is None for alert in self.alerts)

    def take_ended(self) -> list[Alert]:
        """Return the alerts that have ended since the last call."""
        ended = self._ended
        self._ended = []
        return ended

    def take_ended_members(self) -> list[Alert]:
        """Return the members that have ended since the last call. Their downtime is to be recorded."""
        ended = self._ended_members
        self._ended_members = []
        return ended

    def _keep_ended(self, alerts: list[Alert]) -> None:
        """Keep ended alerts until they are taken. A member's downtime is recorded under the joint alert's incident."""
        for alert in alerts:
            if self.joint.alert and self._is_member(alert):
                self.joint.record_member_end(alert)
                alert.incident_id = self.joint.alert.incident_id
                self._ended_members.append(alert)
            elif chronic_page := self._chronic.page_during(alert):
                alert.incident_id = chronic_page.incident_id
                self._ended_members.append(alert)
            else:
                self._ended.append(alert)

    def take_late_downtime(self) -> list[Alert]:
        """Return the past outages for which late results have revealed more downtime since the last call.

        Their downtime is to be recorded, but they need no message.
        """
        late = self._late_downtime
        self._late_downtime = []
        return late

    def status(self, at: float) -> ServiceStatus:
        """Return the service's state for display."""
        return status_of(self.votes, self._outage.alert, at)

    # --- Results ---

    def record_successes(
        self, probed: ProbedTarget, host: str, second: float, count: int, *, is_planned: bool, now: float
    ) -> None:
        """Apply successes whose probes started in this whole second, and that arrived at ``now``.

        Here and in :meth:`record_failure`, ``probed`` names the check, the address and the location of the probes.
        """
        self.results.record_successes(probed, host, second, count)
        if is_planned:
            self._chronic.record_planned_successes(count)
        if self.is_quiet:
            return

        # After a failure, the outage rule tallies the location's results, to notice when only some probes fail.
        if tally := self._outage.recent_results.get(probed.location):
            tally.add(second, successes=count)
        key = TargetKey.of(probed)
        for alert in self.check_alerts:
            # A chronic alert is about the whole service. The others are not diluted by its healthy checks.
            concerns_target = key in self.votes.suspects or alert.kind == "chronic"
            concerns_location = alert.kind != "location" or alert.location == probed.location
            if concerns_target and concerns_location:
                alert.counts.add_successes(count, host)

        self._follow_success(key, probed.location, host, second, now)
        # A result at an address also shows that the DNS lookup works, which is the target with ``NO_ADDRESS``.
        if key.address != NO_ADDRESS:
            self._follow_success(TargetKey(key.check, NO_ADDRESS), probed.location, host, second, now)

    def _follow_success(self, key: TargetKey, location: str, host: str, second: float, now: float) -> None:
        """Count a suspect's votes again after a success, and pass the success on to any late results being held."""
        suspect = self.votes.suspects.get(key)
        # Counting takes time. Without an outage, a success that only repeats its location's vote changes nothing.
        if suspect and (self._outage.alert or not suspect.is_up_with(location, second)):
            self._count_votes(key, now)
        if late_results := self._outage.late:
            late_results.add_success(key, location, host, second, self.results.timing(key.check))

    def record_failure(self, probed: ProbedTarget, failure: FailedProbe, now: float) -> None:
        """Apply a failure that arrived at ``now``."""
        votes = self.votes
        outage = self._outage
        at = failure.example.at
        if votes.environment.is_removed(probed.check, at):
            return
        effect = votes.record_failure(probed, failure)

        # A failure that another host of its location contradicts says nothing about the service.
        is_outvoted = effect == "outvoted"
        for alert in self.check_alerts:
            is_about_service = alert.kind != "location"
            if alert.location == probed.location or (is_about_service and not is_outvoted):
                alert.counts.add_failure(failure)
        if is_outvoted:
            self._count_votes(failure.target, now)
            return

        # A failure is late if it waited in a canary's queue of unsent results, or timed out after the recovery. From
        # the first late one on, results are also collected in ``outage.late``, from which past outages are worked out
        # once all locations have caught up.
        is_overtaken = votes.suspects[failure.target].has_overtaken_run(probed.location)
        is_late = is_overtaken or votes.was_spooled(probed.check, at, now)
        if is_late and outage.late is None:
            outage.late = LateResults()
        if outage.late:
            outage.late.add_failure(failure, self.results, now, is_late=is_late)

        # Canaries that were cut off send their stored results one after the other. To the rules that count failures
        # between successes, one outage would then look like many separate failures, so they get only live results.
        reports_resumed_at = votes.environment.attendance.watched_since
        is_live = votes.is_current(probed.check, at, now) and at >= reports_resumed_at
        follows_success = effect == "starts_run"
        if is_live and follows_success and failure.is_planned and outage.alert is None:
            self._chronic.record_first_failure(votes, failure)
        target = self._count_votes(failure.target, now)
        if is_live:
            outage.check_partial_failure(votes, failure, target, now, self._chronic.known_share(failure.target))

        if outage.alert:
            # The failure that the chronic rule holds has been followed by an outage, so it was not isolated.
            self._chronic.isolated = None
            self._continue_chronic(outage.alert, now)
        elif self._chronic.alert and follows_success:
            # Add the time that this failure stands for to the chronic alert's estimated downtime.
            from_votes.sample(votes, self._chronic.alert, [failure])

    def _continue_chronic(self, outage: Alert, now: float) -> None:
        """Let an outage that has fired take the place of the chronic failure out of which it has grown."""
        chronic = self._chronic.alert
        if chronic is None or outage.grown_at or not (outage.has_fired and self._chronic.has_grown_into(outage)):
            return
        outage.grown_at = now
        outage.has_outgrown_page = self._chronic.paged_share < WORSE_SHARE
        # The all-clear must wait for the single failures to cease too.
        mark_as_partial(self.votes, outage, outage.started_at, now)
        # An outage that is part of another alert or incident stays there. The chronic alert then ends with it.
        if self.joint.alert or outage.incident_id:
            return
        outage.incident_id = chronic.incident_id
        chronic.close(RECOVERED, now)
        self._chronic.reset()
        self._ended_members.append(chronic)  # its downtime is recorded, but its end is no news

    # --- Traffic ---

    def follow_traffic(
        self, report: TrafficReport, is_past: Callable[[TrafficFailure], bool], routed_parts: set[str], now: float
    ) -> None:
        """Apply a tick's report. A failure that ``is_past`` belongs to an outage that is over, and opens no alert."""
        joint = self.joint
        joint.take_failures(report)
        if joint.alert is None:
            self._open_joint([each for each in joint.failures if each.has_failed_in_tick], is_past)
        if joint.alert:
            joint.follow_traffic(joint.alert, report, routed_parts)
            self.follow_joint(now)

    def _open_joint(self, failures: list[TrafficFailure], is_past: Callable[[TrafficFailure], bool]) -> None:
        """Open the joint alert, from an alert of the checks about the same fault or else for the traffic alone."""
        if not failures:
            return
        since = min(failure.since for failure in failures)
        outage = self._outage.alert
        chronic = self._chronic.alert
        due = [failure for failure in failures if failure.is_due and not is_past(failure)]
        is_outage_in_incident = outage is not None and bool(outage.incident_id)
        # An alert of the checks takes in traffic at once, so that it does not end while requests still fail.
        if outage and outage.has_fired:
            self.joint.take_over(outage)
        elif chronic and chronic.started_at >= since - SAME_FAULT_SECONDS and not is_outage_in_incident:
            self.joint.take_over(chronic)
        elif outage and is_outage_in_incident:
            # Another service's page has named this one while it was pending, so its own page belongs there.
            if any(failure.severity == "page" for failure in due):
                self.joint.take_over(outage)
        elif due:
            self.joint.open(self.votes.service.name, due)

    def record_late_outage(self, alert: Alert) -> None:
        """Keep an outage of the traffic that was over before its counts arrived."""
        self._ended.append(alert)

    def follow_standing_errors(self, report: StandingReport, routed_parts: set[str], now: float) -> None:
        """Open, update or end the ticket for standing errors."""
        self._ended += self.standing.follow(self.votes.service.name, report, routed_parts, now)

    def follow_silent_traffic(self, stop: StopReport | None, now: float) -> None:
        """Open or end the ticket for requests that have stopped."""
        self._ended += self.silent.follow(self.votes.service.name, stop, now)

    def follow_joint(self, now: float) -> None:
        """Bring the joint alert up to date with its members, and end it if nothing fails any more."""
        alert = self.joint.alert
        if alert is None:
            return
        # Probes take an hour to show that a low rate of failures is over. If real requests show it, that is enough.
        chronic = self._chronic.alert
        if chronic and self._is_member(chronic) and self.joint.has_traffic_recovered_after(chronic.last_failure_at):
            self.close(chronic, RECOVERED, chronic.last_failure_at)
        has_ended = self.joint.follow_members(alert, self.members, now)
        if has_ended:
            self._ended.append(alert)

    # --- Slow responses ---

    def end_slowness(self, reason: str, now: float) -> None:
        """End the alert for slow responses. That is no news while an outage has its incident."""
        is_news = not self.has_slow_page_failed
        ended = self.slow.end(reason, now)
        if ended and is_news:
            self._ended.append(ended)

    def take_back_incident(self, *, is_shared: bool) -> None:
        """Let the page for slow responses go on in its incident, if the outage that had it has just ended.

        It does not if the incident ``is_shared`` with other services, and so is about their outage.
        """
        for outage in list(self._ended):
            if self.slow.alert is None or outage.incident_id != self.slow.alert.incident_id:
                continue
            if is_shared:
                self.slow.leave_incident()
            else:
                self._ended.remove(outage)
                self._ended_members.append(outage)  # its downtime is recorded, but its all-clear must wait
                self.slow.outage = outage
                self.slow.alert.is_failing = False  # until a later response is slow

    # --- Time ---

    def evaluate(self, now: float) -> None:
        """Apply the passing of time: old votes stop counting, and alerts end once their recovery has lasted."""
        votes = self.votes
        for key in [*votes.suspects, *self._failing_targets()]:
            self._forget_if_gone(key, now)
        for key in list(votes.suspects):
            self._count_votes(key, now)
        ended_outages = self._outage.evaluate(votes, self._late_downtime, now)
        self._follow_outage(ended_outages)
        self._ended += self._location.evaluate(votes, now)
        self._keep_ended(self._chronic.evaluate(votes, now))
        votes.clear_suspects(keep=set(self._failing_targets()), now=now)
        self.follow_joint(now)

    def _failing_targets(self) -> list[TargetKey]:
        return [key for alert in self.check_alerts for key in alert.targets]

    def _count_votes(self, key: TargetKey, now: float) -> Target:
        """Count the votes on a target, let the outage and location rules act on the result, and return the target."""
        target = self.votes.count(key, now)
        ended_outages = self._outage.follow_target(self.votes, key, target, now)
        self._follow_outage(ended_outages)
        self._location.follow_target(self.votes, key, target, now)
        return target

    def _follow_outage(self, ended: list[Alert]) -> None:
        """Keep the ``ended`` outages for grouping, and tell the chronic rule of open and ended outages.

        During an outage, no failure is isolated. An outage that ended without a page has still spent error budget, so
        the chronic rule checks whether the budget is being spent too fast (the burn rate).
        """
        if self._outage.alert:
            self._chronic.isolated = None
        for outage in ended:
            if not outage.has_fired:
                # Burn rates concern the whole service. The first target only gives a chronic alert a target to name.
                self._chronic.apply_burn_rates(self.votes, outage.targets[0])
            elif outage.grown_at and self._chronic.alert:
                self.close(self._chronic.alert, outage.end_reason, outage.ended_at or NEVER)
        self._keep_ended(ended)

    # --- Ends without a good result ---

    def prune(self, now: float) -> None:
        """Forget the targets that are no longer probed, healthy ones included."""
        for key, _ in list(self.results.targets()):
            self._forget_if_gone(key, now)

    def _forget_if_gone(self, key: TargetKey, now: float) -> None:
        """Forget a target whose check was removed or whose address is out of use. End alerts left without a target."""
        target = self.results.get(key)
        if target is None:
            return
        self.votes.forget_old_locations(key, target, now)
        removed_at = self.votes.removed_since(key.check, target.last_at, now)
        if removed_at is None and not self.results.is_retired(key, now):
            return

        self.votes.drop(key)
        for alert in self.check_alerts:
            if key not in alert.targets:
                continue
            alert.targets.remove(key)
            if alert.targets:
                continue
            if removed_at is None:
                # The check works at the addresses that have replaced this one.
                self.close(alert, RECOVERED, now)
            else:
                self.close(alert, NO_LONGER_WATCHED, max(removed_at, alert.counts.last_failure_at))

    def close(self, alert: Alert, reason: str, now: float) -> None:
        """End an alert without a good result. If the service goes on failing, a new alert starts from now."""
        if alert is self.slow.alert:
            self.slow.resolved_at = now
            self.end_slowness(reason, now)
            return
        alert.close(reason, now)
        for rule in (self.standing, self.silent):
            if alert is rule.alert:
                rule.forget(now)
                self._ended.append(alert)
                return
        if alert is self.joint.alert:
            for member in self.members:
                self.close(member, reason, now)
            self.joint = JointRule(closed_at=now)
            self._ended.append(alert)
            return
        self._remove(alert)
        if alert.kind != "chronic" and self._outage.alert is None:
            # The downtime so far has been dealt with, and must not count towards the next page.
            self.votes.history.restart(now)
        self._keep_ended([alert])

    def retract(self, cut_off: CutOff) -> list[Alert]:
        """Forget the failures of a cut-off, and remove and return the alerts that began with them."""
        false_alerts = [alert for alert in self.check_alerts if alert.began_in(cut_off)]
        for alert in false_alerts:
            self._remove(alert)
        had_false_failures = bool(false_alerts)
        for _, target in self.results.targets():
            has_taken_back_failures = target.retract(cut_off)
            if has_taken_back_failures:
                had_false_failures = True
        if not had_false_failures:
            return []

        cut_off_locations = self.votes.forget_failures(cut_off)
        for location in cut_off_locations:
            self._outage.recent_results.pop(location, None)
        if self._outage.late:
            self._outage.late.retract(cut_off_locations, cut_off)
        self._chronic.isolated = None
        return false_alerts

    def _remove(self, alert: Alert) -> None:
        if alert.kind == "outage":
            self._outage.alert = None
        elif alert.kind == "chronic":
            self._chronic.reset()
        else:
            del self._location.alerts[alert.location]
