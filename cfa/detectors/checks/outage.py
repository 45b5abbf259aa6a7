"""Decide when a service's outage pages, and when it resolves (pure).

**It pages** once enough living locations have failed twice in a row (:class:`~cfa.detectors.checks.target.Target`),
the downtime of the last ten minutes has reached ``page_after``, and the failures are still the present. Downtime lies
between the starts of failed probes; the passing of time adds none. It also pages for a partial failure
(:mod:`cfa.detectors.checks.rates`).

**It resolves** once every target that failed has a confirmed recovery: a good result, and a second one from a probe
that started ten seconds later. A check with limited retries needs only the first, and the time in which a retry would
have failed. Without a good result nothing resolves. An outage that has not paged ends as a blip at its first one.
A partial failure must also have been healthy for a minute or three of its spans, and an outage that came back
(:mod:`fivenines_core.wire.flapping`) for ten minutes. Mutes and :mod:`~cfa.detectors.checks.groups` then decide who is told.
"""

import msgspec

from cfa.detectors.checks.alert import BLIP, RECOVERED, Alert, Failure, Signal, TargetKey
from cfa.detectors.checks.late import LateResults
from cfa.detectors.checks.rates import SPANS, RecentResults
from cfa.detectors.checks.target import Target, locations_needed
from cfa.detectors.checks.votes import ServiceVotes
from fivenines_core.model.page_after import RECOVERY_SECONDS, page_after
from fivenines_core.wire.incident import LEARNED_LATE, Span

MIN_PARTIAL_RECOVERY_SECONDS = 60.0


class OutageRule(msgspec.Struct, array_like=True):
    """One service's outage alert, if it has one. Methods return the alerts that they end.

    ``recent_results`` has each location's results since a recent failure, and ``late`` the failures that arrived late.
    """

    alert: Alert | None = None
    recent_results: dict[str, RecentResults] = {}
    late: LateResults | None = None

    @property
    def is_quiet(self) -> bool:
        """True if nothing can change until the next failure."""
        return not (self.alert or self.recent_results or self.late)

    # --- Paging ---

    def follow_target(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> list[Alert]:
        """Apply the votes on a target, which have just been counted."""
        is_down = target.is_down and target.down_until > votes.history.counted_from
        if is_down and (self.alert or votes.is_down_now(key[0], target, now)):
            self._add_downtime(votes, key, target, now)
        if (alert := self.alert) is None:
            return []
        targets, timing = votes.results.checks[key[0]].targets, votes.results.timing(key[0])
        alert.downtime.follow(key[0], targets, target, timing, _long_seconds(votes, now) if alert.partial_at else 0.0)
        return [] if is_down or alert.has_fired else self._end_if_over(votes, alert, now)

    def _add_downtime(self, votes: ServiceVotes, key: TargetKey, target: Target, now: float) -> None:
        start, end = votes.history.add_downtime(target.down_from, target.down_until)
        alert = self.alert = self.alert or votes.new_alert("outage", max(start, target.down_from))
        votes.add_target(alert, key)
        alert.signal(Signal.DOWN)
        alert.record_failing(start, end)
        if start <= alert.started_at or _is_long(votes, (start, end), now):  # messages say "down", not "partial"
            alert.down_span = (alert.down_span[0] if alert.down_span else max(start, alert.started_at), end)
        is_due = not alert.has_fired and votes.history.downtime(now) >= votes.page_after(now)
        if is_due and votes.is_down_now(key[0], target, now):
            self._page(votes, alert, "down")

    def check_partial_failure(self, votes: ServiceVotes, failure: Failure, target: Target, now: float) -> None:
        """Page if enough locations see a part of the probes fail. If it has paged already, add the target."""
        known, at, span = self.alert, failure.example.at, _span_seconds(votes, now)
        is_long = target.is_down and _is_long(votes, (target.down_from, target.down_until), now)
        if known and known.partial_at and not is_long:
            votes.sample(known, [failure])
        if known and known.has_fired and target.is_down:
            return
        self.recent_results.setdefault(failure.location, RecentResults()).add(at, 0, 1)
        starts = [since for each in self.recent_results.values() if (since := each.partial_failure_since(at, span))]
        is_partial = len(starts) >= locations_needed(target.voters, votes.service.quorum)
        follows_success = not target.is_down and at > (target.up_since or 0.0)
        # A stray failure does not make a long outage a partial one.
        if known and known.down_span and follows_success and (is_partial or not _is_long(votes, known.down_span, now)):
            known.down_span = None
        if not is_partial:
            return
        alert = self.alert = known or votes.new_alert("outage", min(starts))
        if not alert.partial_at:
            votes.sample(alert, votes.recent_failures)
        alert.partial_at = at
        alert.recovery_seconds = max(alert.recovery_seconds, MIN_PARTIAL_RECOVERY_SECONDS, SPANS * span)
        alert.record_failing(min(starts), at)
        votes.add_target(alert, failure.target)
        if not alert.has_fired:
            attempts = sum(recent.attempts_since(alert.started_at) for recent in self.recent_results.values())
            alert.counts.attempts = max(alert.counts.attempts, 0 if alert.down_span else attempts)
            self._page(votes, alert, "partial_failure")

    def _page(self, votes: ServiceVotes, alert: Alert, reason: str) -> None:
        votes.fire(alert, reason)
        self.recent_results = {}

    # --- Resolving ---

    def evaluate(self, votes: ServiceVotes, now: float) -> list[Alert]:
        """Apply the passing of time: a recovery has lasted, or the spools of all locations have arrived."""
        ended = self._end_if_over(votes, self.alert, now) if self.alert else []
        if self.late and self.late.is_complete(votes.results, now):
            for outage in self.late.settle(votes, self.alert, now):
                ended.append(_put_on_record(votes, outage, now))
            self.late = self.late if self.late.runs else None
        if self.recent_results:
            timeout = max((votes.results.timing(check).timeout_seconds for check, _ in votes.suspects), default=0.0)
            oldest = now - SPANS * _span_seconds(votes, now) - timeout
            self.recent_results = {
                name: each for name, each in self.recent_results.items() if each.forget_before(oldest)
            }
        return ended

    def _end_if_over(self, votes: ServiceVotes, alert: Alert, now: float) -> list[Alert]:
        targets = votes.targets(alert.targets)
        unrecovered = [key for key, target in targets.items() if not target.has_recovered(alert.recovery_seconds, now)]
        is_partial_now = now - alert.partial_at < SPANS * _span_seconds(votes, now)
        alert.is_failing = is_partial_now or any(target.is_down for target in targets.values())
        if alert.is_failing:
            if alert.has_fired:
                votes.set_targets(alert, unrecovered)
            return []
        up_since = max((target.up_since or 0.0 for target in targets.values()), default=0.0) or now
        if all(target.has_recovered(RECOVERY_SECONDS, now) for target in targets.values()):
            alert.unbroken_since, alert.down_seconds, alert.recovered_at = None, 0.0, alert.recovered_at or up_since
        if not alert.has_fired:
            was_long = votes.history.latest_downtime >= votes.page_after(now)
            seen_until = alert.counts.last_failure_at + votes.results.timing(alert.targets[0][0]).unknown_seconds
            alert.end(Signal.UP, min(up_since, seen_until), LEARNED_LATE if was_long else BLIP)
        elif unrecovered or _awaits_retry(votes, now):
            return []
        else:
            alert.end(Signal.RECOVERED, up_since, RECOVERED)
        if alert.started_at < votes.history.recorded_until:  # it is the rest of one that is on record
            alert.end_reason = RECOVERED
        self.alert = None
        return [_put_on_record(votes, alert, now)]


def _awaits_retry(votes: ServiceVotes, now: float) -> bool:
    """Return whether another target of the service has just failed, so that it may be down too."""
    return any(target.is_undecided and not votes.results.is_retired(key, now) for key, target in votes.suspects.items())


def _put_on_record(votes: ServiceVotes, outage: Alert, now: float) -> Alert:
    """Add a finished outage to the service's history, which decides the next ``page_after``, and return it."""
    if not outage.has_fired:
        votes.update_scope(outage)
    is_blip, is_partial = outage.end_reason == BLIP, bool(outage.partial_at)
    if votes.history.add_outage(outage.started_at, outage.ended_at or now, is_blip=is_blip, is_partial=is_partial):
        after, _ = page_after(votes.service, had_short_outage=True)
        if after != votes.page_after(now):
            outage.note = f"this outage was short, so the next one pages only after {after:g} s"
    return outage


def _span_seconds(votes: ServiceVotes, now: float) -> float:
    """Return the length of one span of the rule for partial failures: ``page_after``, but at least one interval."""
    interval = min((check.interval_seconds for check in votes.service.checks.values()), default=1.0)
    return max(1.0, votes.page_after(now), interval)


def _is_long(votes: ServiceVotes, run: Span, now: float) -> bool:
    """Return whether a run of failures is too long to be a part of a partial failure."""
    return run[1] - run[0] >= _long_seconds(votes, now)


def _long_seconds(votes: ServiceVotes, now: float) -> float:
    return max(RECOVERY_SECONDS, _span_seconds(votes, now))
