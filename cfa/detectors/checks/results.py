"""Keep the latest results of one service's checks, by check, address and location (pure).

Results that name no address go to the target ``NO_ADDRESS``. For a check with one address, those are all of its
results. For a check with several addresses, they are its failed DNS lookups.
"""

from collections.abc import Callable, Collection, Iterator
from typing import Literal, NamedTuple

import msgspec

from cfa.config.policy import GRACE_SECONDS
from cfa.detectors.checks.target import NO_ADDRESS, Target, TargetKey
from cfa.detectors.checks.vote import Timing, Vote
from fivenines_core.model.inventory import UNLISTED_CHECK, MonitoredCheck, MonitoredService
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.placement import IsGone
from fivenines_core.model.resources import ProbedTarget
from fivenines_core.wire.marks import NEVER, Timestamp
from fivenines_core.wire.scope import Scope

ROUNDS_UNTIL_RETIRED = 3
"""An address is *retired*, no longer in use, once its check has gone round its other addresses this many times."""

type FailureEffect = Literal["starts_run", "continues_run", "outvoted"]
"""What a failure did to its location's vote: it started or continued a run of consecutive failures.

It is ``outvoted``, and leaves the vote as it is, if another host of the same location succeeds meanwhile.
"""


class CheckResults(msgspec.Struct, array_like=True):
    """The results of one check."""

    targets: dict[str, Target] = {}
    """Its targets by address."""
    successes: int = 0
    """Its count of successes at all of them."""
    failure_seconds: float = 0.0
    """While it fails, how long its latest failed probe took."""
    addresses: tuple[str, ...] | None = None
    """Its configured addresses, kept to notice a change. None until they are known."""
    moved_at: Timestamp = NEVER
    """When the configured addresses were last changed."""


class StillHealthy(NamedTuple):
    """The parts of a service that have only succeeded since an alert began.

    ``checks`` are the checks that work at all of their addresses. ``addresses`` are the working addresses of the checks
    that fail elsewhere. ``locations`` are the locations that still reach the failing targets.
    """

    checks: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    locations: tuple[str, ...] = ()


class ServiceResults:
    """A view of one service's stored results together with its settings."""

    def __init__(self, service: MonitoredService, checks: dict[str, CheckResults]) -> None:
        self._service = service
        self.checks = checks

    def get(self, key: TargetKey) -> Target | None:
        """Return a target, or None if it has no results."""
        check = self.checks.get(key.check)
        return check.targets.get(key.address) if check else None

    def targets(self) -> Iterator[tuple[TargetKey, Target]]:
        """Yield all targets with their keys."""
        for name, check in self.checks.items():
            for address, target in check.targets.items():
                yield TargetKey(name, address), target

    def _settings(self, check: str) -> MonitoredCheck:
        return self._service.checks.get(check, UNLISTED_CHECK)

    def timing(self, check: str) -> Timing:
        """Return the timing of a check's targets."""
        settings = self._settings(check)
        results = self.checks.get(check) or CheckResults()
        interval = settings.interval_seconds
        # Configured addresses are each probed in every interval. A check with a single configured name may get several
        # addresses from DNS. Those take turns, so each of three is probed only in every third interval.
        if settings.address_count == 1:
            interval *= max(1, len(results.targets))
        # On a canary that stalls, a probe can take longer than its timeout.
        timeout = max(settings.timeout_seconds, results.failure_seconds)
        return Timing(interval, timeout, settings.has_limited_retries)

    def is_recent(self, check: str, age_seconds: float) -> bool:
        """Return whether a result of this age still says something about the present."""
        # Nearly all results are this young. A list of thousands of services saves working out their timing.
        if age_seconds <= self._settings(check).interval_seconds:
            return True
        return age_seconds <= self.timing(check).unknown_seconds

    # --- Recording ---

    def record_duration(self, check: str, seconds: float) -> None:
        """Record how long a check's latest failed probe took. The caller passes 0 once the check is healthy again."""
        self.checks[check].failure_seconds = seconds

    def record_successes(self, probed: ProbedTarget, host: str, second: float, count: int) -> None:
        """Record successes whose probes started in this whole second."""
        target = self._visit_target(probed, host, second, successes=count)
        self._record_success(target, probed, host, second)

    def _record_success(self, target: Target, probed: ProbedTarget, host: str, second: float) -> None:
        vote = target.vote_of(probed.location, host)
        # A location with several hosts also keeps each host's own results, to see whether the hosts disagree.
        if vote.is_shared_with_other_hosts(host):
            host_vote = vote.host_vote(host, second, self.timing(probed.check))
            host_vote.record_success(second)
        self._note_host_and_gap(vote, probed.check, host, second)
        vote.record_success(second)

    def record_failure(
        self, probed: ProbedTarget, host: str, at: float, is_living: Callable[[str], bool] = lambda _: True
    ) -> FailureEffect:
        """Record a failure, and return what it did to its location's vote.

        ``is_living`` says whether a host still reports. Only such a host can outvote the one that failed.
        """
        target = self._visit_target(probed, host, at, successes=0)
        vote = target.vote_of(probed.location, host)
        timing = self.timing(probed.check)
        if vote.is_shared_with_other_hosts(host):
            host_vote = vote.host_vote(host, at, timing)
            host_vote.record_failure(at, timing)
            another_host_succeeds = vote.outvotes(host_vote, timing, is_living)
            if another_host_succeeds:
                return "outvoted"
        was_down = vote.is_down
        self._note_host_and_gap(vote, probed.check, host, at)
        vote.record_failure(at, timing)
        return "continues_run" if was_down else "starts_run"

    def _note_host_and_gap(self, vote: Vote, check: str, host: str, at: float) -> None:
        """Record in a vote which host gave the result at ``at``, and any gap in the results before it."""
        vote.host = host
        gap = at - vote.last_at
        # overdue_seconds always exceeds GRACE_SECONDS. The first comparison only saves computing the timing.
        if gap > GRACE_SECONDS and gap > self.timing(check).overdue_seconds:
            vote.resumed_at = at
            vote.paused_at = vote.good_at  # the last success before the gap

    def _visit_target(self, probed: ProbedTarget, host: str, at: float, successes: int) -> Target:
        """Return the target of a result, creating it if it is new, and record that its address is in use."""
        if probed.check not in self.checks:
            self.checks[probed.check] = CheckResults(addresses=self._settings(probed.check).addresses)
        check = self.checks[probed.check]
        address = probed.address or NO_ADDRESS
        if address not in check.targets:
            check.targets[address] = Target()
        target = check.targets[address]
        check.successes += successes
        target.zone = probed.zone
        # _is_passed_over compares the two counts later, to see how often the check has succeeded elsewhere since.
        target.check_successes = check.successes
        # Any result at an address, even a failure, shows that the DNS lookup works.
        if address != NO_ADDRESS and NO_ADDRESS in check.targets:
            lookup = check.targets[NO_ADDRESS]
            whole_second = float(int(at))
            self._record_success(lookup, probed, host, whole_second)
        return target

    # --- Addresses that are no longer in use ---

    def is_retired(self, key: TargetKey, at: float) -> bool:
        """Return whether the check has moved on to other addresses, in DNS or in the configuration."""
        configured = self._settings(key.check).addresses
        # When several addresses are configured, each is probed in every interval, so none of them is ever retired.
        if len(configured) > 1 and key.address in configured:
            return False
        check = self.checks[key.check]
        target = check.targets[key.address]
        if self._is_passed_over(check, target, self.timing(key.check), at):
            return True
        predates_move = target.last_at < check.moved_at
        return predates_move and self._has_moved(key.check, at)

    def _is_passed_over(self, check: CheckResults, target: Target, timing: Timing, at: float) -> bool:
        """Return whether a check has gone through its other addresses several times without probing this target.

        In one *round*, every location probes every address once. Rounds are counted by the check's successes and not by
        the clock, so that a pause in probing retires no address.
        """
        successes_per_round = len(check.targets) * max(1, len(target.votes))
        successes_elsewhere = check.successes - target.check_successes  # since this target's latest result
        rounds = successes_elsewhere / successes_per_round
        # A probe of this target may still be waiting for its timeout, or for a second timeout after a restart. The
        # rounds that pass in that time do not count.
        rounds_in_flight = 2 * timing.timeout_seconds // timing.interval_seconds
        is_stale = at - target.last_at > timing.unknown_seconds
        return rounds >= ROUNDS_UNTIL_RETIRED + rounds_in_flight and is_stale

    def record_moves(self, at: float) -> None:
        """Set ``moved_at`` for each check whose configured addresses have changed since its results were stored."""
        for name in self.checks.keys() & self._service.checks.keys():
            check = self.checks[name]
            addresses = self._settings(name).addresses
            if check.addresses is not None and check.addresses != addresses:
                check.moved_at = float(int(at))  # successes, with which it is compared, carry only whole seconds
            check.addresses = addresses

    def _has_moved(self, name: str, at: float) -> bool:
        """Return whether a check's move to newly configured addresses is complete, so that the old ones may be retired.

        Each new address must be down, or have been up for as long as a recovery takes. Until then, retiring the old
        address would be an all-clear before anything is known of the new ones.
        """
        check = self.checks[name]
        probed = [target for target in check.targets.values() if target.last_at >= check.moved_at]
        if len(probed) < self._settings(name).address_count:
            return False
        recovery_seconds = RECOVERY_SECONDS + self.timing(name).timeout_seconds + GRACE_SECONDS
        for target in probed:
            if target.is_down:
                continue
            for vote in target.votes.values():
                has_result_since_move = vote.last_at >= check.moved_at
                up_since = max(vote.up_since, check.moved_at)
                has_stayed_up = vote.is_up and at - up_since >= recovery_seconds
                if has_result_since_move and not has_stayed_up:
                    return False
        return True

    def drop(self, key: TargetKey) -> None:
        """Forget a target."""
        targets = self.checks[key.check].targets
        del targets[key.address]
        if not targets:
            del self.checks[key.check]

    def forget_votes(self, is_gone: IsGone) -> None:
        """Forget the results of the locations that no longer run a check."""
        for key, target in self.targets():
            target.votes = {name: vote for name, vote in target.votes.items() if not is_gone(key.check, name)}

    # --- Describing a failure ---

    def still_healthy(self, failing: Collection[TargetKey], since: float, now: float) -> StillHealthy:
        """Return what is known to work besides the ``failing`` targets.

        A check, address or location works if, from the time ``since`` on, it has a recent success and no failure.
        """
        by_check: dict[str, list[Vote]] = {}
        by_address: dict[str, list[Vote]] = {}
        by_location: dict[str, list[Vote]] = {}
        failing_checks = {key.check for key in failing}
        for key, target in self.targets():
            by_check.setdefault(key.check, []).extend(target.votes.values())
            if key.check in failing_checks and key.address != NO_ADDRESS:
                by_address.setdefault(key.address, []).extend(target.votes.values())
            if key in failing:
                for location, vote in target.votes.items():
                    by_location.setdefault(location, []).append(vote)

        # A success is recent until it is too old to say anything about the present, by the slowest check's timing.
        max_age = max((self.timing(check).unknown_seconds for check in self.checks), default=0.0)
        current_from = max(since, now - max_age)

        def working(votes_by_name: dict[str, list[Vote]]) -> tuple[str, ...]:
            names = []
            for name, votes in votes_by_name.items():
                has_succeeded = any(vote.good_at >= current_from for vote in votes)
                has_failed = any(vote.failed_at >= since for vote in votes)
                if has_succeeded and not has_failed:
                    names.append(name)
            return tuple(sorted(names))

        return StillHealthy(checks=working(by_check), addresses=working(by_address), locations=working(by_location))

    def scope_of(self, failing: Collection[TargetKey]) -> Scope:
        """Return the narrowest scope that holds the failing targets (``docs/reference/scope.md``).

        The scope names a zone, address or check only if it is the only one that fails, and the service has others.
        """
        # Leave out the targets that stand for a working DNS lookup. Otherwise a lookup would count as another, healthy
        # address, and a failure of the only real address would seem to affect just a part of the service.
        zone_by_target = {
            key: target.zone for key, target in self.targets() if key in failing or not self._is_lookup(key)
        }
        failing_zones = {zone_by_target[key] for key in failing if key in zone_by_target}
        zone = _only_one_of(failing_zones, among=set(zone_by_target.values()))
        address = _only_one_of({key.address for key in failing}, among={key.address for key in zone_by_target})
        check = _only_one_of({key.check for key in failing}, among={*self.checks, *self._service.checks})
        if zone and check:
            return Scope(zone=zone, check=check)
        if zone:
            return Scope(zone=zone, service=self._service.name)
        if address:
            return Scope(address=address)
        if check:
            return Scope(check=check)
        return Scope(service=self._service.name)

    def _is_lookup(self, key: TargetKey) -> bool:
        """Return whether a target stands for the DNS lookup of a check with several addresses."""
        return key.address == NO_ADDRESS and len(self.checks[key.check].targets) > 1


def _only_one_of(failed: Collection[str | None], among: Collection[str | None]) -> str | None:
    """Return the name in ``failed`` if exactly one has failed and ``among`` holds several names, or else None."""
    if len(failed) == 1 and len(among) > 1:
        return next(iter(failed))
    return None
