"""Decide when a service's outage pages, and when it resolves (pure).

**An outage pages** once enough living locations have failed twice in a row
(:class:`~cfa.detectors.checks.target.Target`), the downtime of the last ten minutes has reached ``page_after``, and the
failures are recent. Downtime lies between the starts of failed probes; the passing of time adds none. An outage that
ends sooner is a blip.

**A partial failure pages** too. That is when some probes fail and others succeed, in each of several periods in a row.
Each period, called a *span* in :mod:`cfa.detectors.checks.rates`, is as long as ``page_after``. The downtime of a
partial failure is *sampled*: each failed probe stands for the time until the next one.

**It resolves** once every target that failed has a confirmed recovery: a good result, and a second one from a probe
that started ten seconds later. A check that may not be retried freely has no such second probe. One good result is then
enough, after a wait for any failure that is still on its way. Without a good result nothing resolves. A partial failure
must also have been healthy for a minute or three spans, and a flapping service (:mod:`fivenines_core.wire.flapping`)
for ten minutes.

``votes`` is everything that is known of the service: its results, and in ``votes.history`` its past outages.

Mutes and :mod:`~cfa.alerts.grouping.groups` then decide who is told.
"""

import msgspec

from cfa.alerts.checks import from_votes
from cfa.alerts.checks.late import LateResults, failed_share
from cfa.alerts.model.alert import Alert, Signal
from cfa.detectors.checks.failures import FailedProbe
from cfa.detectors.checks.rates import SPANS, RecentResults
from cfa.detectors.checks.target import Target, TargetKey, locations_needed
from cfa.detectors.checks.votes import ServiceVotes
from cfa.incidents.recovery_reasons import BLIP, RECOVERED
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.model.spans import Stretch, whole_second
from fivenines_core.wire.incident import LEARNED_LATE, Span
from fivenines_core.wire.marks import NEVER

MIN_PARTIAL_RECOVERY_SECONDS = 60.0


class OutageRule(msgspec.Struct, array_like=True):
    """One service's outage alert, if it has one. Methods return the alerts that they end."""

    alert: Alert | None = None
    recent_results: dict[str, RecentResults] = {}
    """Each location's results since a recent failure, for the rule for partial failures."""
    late: LateResults | None = None
    """The failures that arrived late, and have yet to be voted on."""

    @property
    def is_quiet(self) -> bool:
        """True if nothing can change until the next failure."""
        return not (self.alert or self.recent_results or self.late)

    # --- A service that is down ---

    def follow_target(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> list[Alert]:
        """Apply the votes on a target, which have just been counted."""
        # Failures that an earlier alert has dealt with, such as one that was resolved by hand, do not count again.
        dealt_with_until = votes.history.counted_from
        has_new_downtime = target.down_until > dealt_with_until
        is_down = target.is_down and has_new_downtime
        # Failures of the past may prolong an alert, but they open none.
        if is_down and (self.alert or votes.is_down_now(key.check, target, now)):
            self._add_downtime(votes, key, target, now)
        elif has_new_downtime and not target.is_down:
            # Probes that hung are reported only at their timeout, after the good result that has ended the outage.
            votes.history.prolong_downtime(target.down_from, target.down_until)
            if self.alert is None:
                return _announce_prolonged_blip(votes, key, target, now)
        alert = self.alert
        if alert is None:
            return []

        # In a partial failure, a short run of failures has been sampled already, and must not add downtime twice.
        min_seconds = _long_seconds(votes, now) if alert.was_partial else 0.0
        targets = votes.results.checks[key.check].targets
        # Begin, prolong or end this check's downtime, from which the uptime figures are computed.
        alert.downtime.follow(key.check, targets, target, votes.results.timing(key.check), min_seconds)

        # A blip ends with its first good result. An alert that has fired ends in evaluate, as time passes.
        if is_down or alert.has_fired:
            return []
        return self._end_if_over(votes, alert, now)

    def _add_downtime(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> None:
        """Add a target's downtime to the service's, open an alert if there is none, and page if that is due."""
        # If one check is down from 12:00:00 to 12:00:20, and this one from 12:00:10 to 12:00:30, then the service's
        # unbroken downtime has the start 12:00:00 and the end 12:00:30.
        start, end = votes.history.add_downtime(target.down_from, target.down_until)
        if self.alert is None:
            self.alert = from_votes.new_alert(votes, "outage", max(start, target.down_from))
        alert = self.alert
        # Of two checks that hang, the one that began first may be confirmed second.
        if alert.incident_id is None and start >= votes.history.recorded_until:
            alert.started_at = min(alert.started_at, start)
        from_votes.add_target(votes, alert, key)
        alert.signal(Signal.DOWN)
        alert.record_failing(start, end)

        # With a down_span, messages say that the service is down. Without one, they say that some of its probes fail.
        has_failed_throughout = start <= alert.started_at
        if has_failed_throughout or _is_long(votes, (start, end), now):
            down_since = alert.down_span[0] if alert.down_span else max(start, alert.started_at)
            alert.down_span = (down_since, end)

        has_lasted = votes.history.downtime(now) >= votes.page_after(now)
        if not alert.has_fired and has_lasted and votes.is_down_now(key.check, target, now):
            own_seconds = end - alert.started_at
            # If it pages only because earlier blips add to it, record their downtime so that the page can say so.
            if own_seconds < votes.page_after(now):
                alert.blip_seconds = votes.history.downtime(now) - own_seconds
            self._page(votes, alert, "down")

    def _page(self, votes: ServiceVotes, alert: Alert, reason: str) -> None:
        from_votes.fire(votes, alert, reason)
        self.recent_results = {}

    # --- A service that fails a part of its probes ---

    def check_partial_failure(
        self, votes: ServiceVotes, failure: FailedProbe, target: Target, now: float, known_share: float
    ) -> None:
        """Page if enough locations see a part of the probes fail. If it has paged already, add the target.

        If the service has already paged for chronic failures, only a share of at least ``known_share`` pages again.
        Otherwise ``known_share`` is 0. ``failure.example.at`` is the start of the failed probe.
        """
        alert = self.alert
        at = failure.example.at
        if alert and alert.was_partial:
            _sample_unless_down(votes, alert, failure, target, now)
        # An outage that has paged, and is total, is dealt with in follow_target.
        if alert and alert.has_fired and target.is_down:
            return

        self.recent_results.setdefault(failure.location, RecentResults()).add(at, failures=1)
        failing_since = self._partial_failure_since(votes, target, at, now)

        # A failure between successes shows that the outage is not total, so messages should stop saying "down". But a
        # single stray failure after a long outage shows no such thing.
        follows_success = not target.is_down and at > (target.up_since or NEVER)
        if alert and alert.down_span and follows_success:
            is_stray = failing_since is None and _is_long(votes, alert.down_span, now)
            if not is_stray:
                alert.down_span = None

        if failing_since is None:
            return
        has_fired = alert is not None and alert.has_fired
        if has_fired or self._share_since(failing_since) >= known_share:
            self._add_partial_failure(votes, failure, failing_since, now)

    def _share_since(self, since: float) -> float:
        """Return the share of the probes since a time that have failed, at the locations that see failures."""
        failures = sum(results.failures_since(since) for results in self.recent_results.values())
        attempts = sum(results.attempts_since(since) for results in self.recent_results.values())
        return failures / max(1, attempts)

    def _partial_failure_since(self, votes: ServiceVotes, target: Target, at: float, now: float) -> float | None:
        """Return when a partial failure began, if a quorum of the locations see one at ``at``."""
        span_seconds = votes.span_seconds(now)
        starts = []
        for location, results in self.recent_results.items():
            # The quorum is one of the living locations, so the last failures of a dead one cannot help to reach it.
            if not votes.environment.attendance.is_living(location):
                continue
            since = results.partial_failure_since(at, span_seconds)
            if since and not target.has_one_ended_run(location, since):
                starts.append(since)
        if len(starts) < locations_needed(target.voters, votes.service.quorum):
            return None
        return min(starts)

    def _add_partial_failure(self, votes: ServiceVotes, failure: FailedProbe, since: float, now: float) -> None:
        if self.alert is None:
            self.alert = from_votes.new_alert(votes, "outage", since)
        alert = self.alert
        mark_as_partial(votes, alert, failure.example.at, now)
        alert.record_failing(since, failure.example.at)
        from_votes.add_target(votes, alert, failure.target)
        if alert.has_fired:
            return
        # A new alert has counted only the failures. Without the successes between them, its page would say 100 %.
        if alert.down_span is None:
            attempts = sum(results.attempts_since(alert.started_at) for results in self.recent_results.values())
            alert.counts.attempts = max(alert.counts.attempts, attempts)
        self._page(votes, alert, "partial_failure")

    # --- Resolving ---

    def evaluate(self, votes: ServiceVotes, late_downtime: list[Alert], now: float) -> list[Alert]:
        """Apply the passing of time: a recovery has lasted, or all locations have sent their delayed results.

        Known outages for which those results may show more downtime are added to ``late_downtime``.
        """
        ended = []
        if self.alert:
            ended += self._end_if_over(votes, self.alert, now)
        if self.late and self.late.is_complete(votes.results, now):
            # Each outage is put on record before the next is looked at, which may turn out to be a part of it.
            for outage in self.late.settle(votes, self.alert, late_downtime, now):
                _put_on_record(votes, outage, now)
                ended.append(outage)
            if not self.late.runs:
                self.late = None
        if self.recent_results:
            self._forget_old_results(votes, now)
        return ended

    def _forget_old_results(self, votes: ServiceVotes, now: float) -> None:
        # A probe that times out is reported late, and is then compared with the results from before its start.
        timeout = max((votes.results.timing(key.check).timeout_seconds for key in votes.suspects), default=0.0)
        oldest = now - SPANS * votes.span_seconds(now) - timeout
        for location, results in list(self.recent_results.items()):
            results.forget_before(oldest)
            if not results.has_failures:
                del self.recent_results[location]

    def _end_if_over(self, votes: ServiceVotes, alert: Alert, now: float) -> list[Alert]:
        targets = votes.targets(alert.targets)
        unrecovered = [key for key, target in targets.items() if not target.has_recovered(alert.recovery_seconds, now)]
        is_partial_now = now - alert.partial_at < SPANS * votes.span_seconds(now)
        alert.is_failing = is_partial_now or any(target.is_down for target in targets.values())
        if alert.is_failing:
            if alert.has_fired:
                from_votes.set_targets(votes, alert, unrecovered)
            return []

        up_since = max((target.up_since for target in targets.values() if target.up_since), default=now)
        # The recovery is recorded once it is confirmed, even if the alert must stay open longer to see that it lasts.
        if all(target.has_recovered(RECOVERY_SECONDS, now) for target in targets.values()):
            alert.record_recovery(up_since)

        if alert.has_fired:
            if unrecovered or _awaits_retry(votes, now):
                return []
            alert.end(Signal.RECOVERED, up_since, RECOVERED)
        else:
            _end_without_page(votes, alert, up_since, now)
        self.alert = None
        _put_on_record(votes, alert, now)
        return [alert]


def mark_as_partial(votes: ServiceVotes, alert: Alert, at: float, now: float) -> None:
    """Record that only some of an outage's probes were failing at ``at``."""
    if not alert.was_partial:
        # The failures from before the partial failure was recognised are its downtime too.
        from_votes.sample(votes, alert, votes.recent_failures)
    alert.partial_at = max(alert.partial_at, at)
    # A few good results in a row are normal during a partial failure, so its recovery must last longer.
    partial_recovery_seconds = max(MIN_PARTIAL_RECOVERY_SECONDS, SPANS * votes.span_seconds(now))
    alert.recovery_seconds = max(alert.recovery_seconds, partial_recovery_seconds)


def _sample_unless_down(votes: ServiceVotes, alert: Alert, failure: FailedProbe, target: Target, now: float) -> None:
    """Add a failure to a partial failure's downtime. A long run of failures is measured from start to end instead."""
    is_down_for_long = target.is_down and _is_long(votes, (target.down_from, target.down_until), now)
    if not is_down_for_long:
        from_votes.sample(votes, alert, [failure])


def _end_without_page(votes: ServiceVotes, alert: Alert, up_since: float, now: float) -> None:
    """End an alert that has not fired."""
    # If the results stopped before the first good one came, the time between is unknown, and is not downtime.
    seen_until = alert.counts.last_failure_at + votes.results.timing(alert.targets[0].check).unknown_seconds
    # A probe that hangs is reported only at its timeout, when its outage may have ended and been put on record.
    alert.is_remainder = alert.started_at < votes.history.recorded_until
    alert.end(Signal.UP, min(up_since, seen_until), _reason_without_page(votes, alert, now))


def _reason_without_page(votes: ServiceVotes, alert: Alert, now: float) -> str:
    """Return what an alert that has not fired was: a part of an announced outage, one learned too late, or a blip."""
    if alert.is_remainder:
        # The remainder of a blip is a blip too, so that the downtime goes on counting towards the next page.
        return RECOVERED if votes.history.was_announced(alert.started_at, now) else BLIP
    was_long_enough_to_page = votes.history.latest_downtime >= votes.page_after(now)
    return LEARNED_LATE if was_long_enough_to_page else BLIP


def _awaits_retry(votes: ServiceVotes, now: float) -> bool:
    """Return whether another target of the service has just failed, so that it may be down too."""
    return any(target.is_undecided and not votes.results.is_retired(key, now) for key, target in votes.suspects.items())


def _announce_prolonged_blip(votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> list[Alert]:
    """Return an ended outage if the target's last timeouts show that a recorded blip was long enough to page."""
    span = votes.history.span_during(target.down_from, target.down_until)
    if span is None or target.up_since is None:
        return []
    start, end = span
    if end - start < votes.page_after(now):
        return []
    outage = from_votes.new_alert(votes, "outage", start)
    from_votes.add_target(votes, outage, key)
    # As for a blip, the time in which no results came is not downtime.
    up_since = min(target.up_since, target.down_until + votes.results.timing(key.check).overdue_seconds)
    share = failed_share(key.check, {key}, votes.results)
    outage.downtime.add(Stretch(whole_second(max(start, target.down_from)), whole_second(up_since), share))
    outage.close(LEARNED_LATE, max(end, up_since))
    _put_on_record(votes, outage, now)
    return [outage]


def _put_on_record(votes: ServiceVotes, outage: Alert, now: float) -> None:
    """Add a finished outage to the service's history, which decides the next ``page_after``."""
    if not outage.has_fired:
        from_votes.update_scope(votes, outage)
    was_short = votes.history.add_outage(
        outage.started_at, outage.ended_at or now, is_blip=outage.end_reason == BLIP, is_partial=outage.was_partial
    )
    if was_short:
        next_page_after, _ = page_after(votes.service, had_short_outage=True)
        if next_page_after != votes.page_after(now):
            outage.note = f"this outage was short, so the wait for a page will rise to {next_page_after:g} s"


def _is_long(votes: ServiceVotes, run: Span, now: float) -> bool:
    """Return whether a run of failures is too long to be a part of a partial failure."""
    start, end = run
    return end - start >= _long_seconds(votes, now)


def _long_seconds(votes: ServiceVotes, now: float) -> float:
    return max(RECOVERY_SECONDS, votes.span_seconds(now))
