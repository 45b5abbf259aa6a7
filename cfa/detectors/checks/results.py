"""Keep the latest results of one service's checks, by check, address and location (pure)."""

from collections.abc import Callable, Collection, Iterator
from typing import Literal, NamedTuple

import msgspec

from cfa.detectors.checks.alert import TargetKey
from cfa.detectors.checks.target import GRACE_SECONDS, Target, Timing, Vote
from fivenines_core.model.inventory import MonitoredCheck, MonitoredService
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.model.placement import IsGone
from fivenines_core.model.subject import Subject

UNLISTED_CHECK = MonitoredCheck(id="", interval_seconds=60.0, timeout_seconds=60.0)
"""The timing assumed for a check that a canary runs although the alarm engine's configuration does not list it."""
NO_ADDRESS = ""
"""The key of results that name no address. It is the only target of a check with one address. Beside other targets, it
holds the failed DNS lookups."""
ROUNDS_UNTIL_RETIRED = 3
"""An address is no longer in use if its check went this often through its other addresses without visiting it."""

FailureEffect = Literal["starts_run", "continues_run", "outvoted"]
"""A failure is ``outvoted`` if another host of its location succeeds meanwhile."""


class CheckResults(msgspec.Struct, array_like=True):
    """The targets of one check by address, and its count of successes at all of them.

    While it fails, ``failure_seconds`` is how long its latest failed probe took. ``addresses`` are the configured ones,
    which were last changed at ``moved_at``.
    """

    targets: dict[str, Target] = {}
    successes: int = 0
    failure_seconds: float = 0.0
    addresses: tuple[str, ...] | None = None
    moved_at: float = 0.0


class StillHealthy(NamedTuple):
    """The parts of a service that have only succeeded since an alert began.

    ``checks`` have no failing address. ``addresses`` belong to the failing checks. ``locations`` reach the failing
    targets.
    """

    checks: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    locations: tuple[str, ...] = ()


class ServiceResults:
    """A view of one service's stored results together with its settings."""

    def __init__(self, service: MonitoredService, checks: dict[str, CheckResults]) -> None:
        self._service, self.checks = service, checks

    def get(self, key: TargetKey) -> Target | None:
        """Return a target, or None if it has no results."""
        name, address = key
        return check.targets.get(address) if (check := self.checks.get(name)) else None

    def targets(self) -> Iterator[tuple[TargetKey, Target]]:
        """Yield all targets with their keys."""
        return (
            ((name, address), target)
            for name, check in self.checks.items()
            for address, target in check.targets.items()
        )

    def _settings(self, check: str) -> MonitoredCheck:
        return self._service.checks.get(check, UNLISTED_CHECK)

    def timing(self, check: str) -> Timing:
        """Return the timing of a check's targets.

        Addresses that come from DNS share the check's probes in turn. A canary that stalls extends the timeout.
        """
        settings, results = self._settings(check), self.checks.get(check) or CheckResults()
        turns = max(1, len(results.targets)) if settings.address_count == 1 else 1
        timeout = max(settings.timeout_seconds, results.failure_seconds)
        return Timing(settings.interval_seconds * turns, timeout, settings.has_limited_retries)

    def record_duration(self, check: str, seconds: float) -> None:
        """Record how long a check's latest failure took; 0 once it is healthy."""
        self.checks[check].failure_seconds = seconds

    def record_successes(self, subject: Subject, host: str, second: float, count: int) -> None:
        """Record successes whose probes started in this whole second."""
        self._record_success(self._target(subject, host, second, count), subject, host, second)

    def _record_success(self, target: Target, subject: Subject, host: str, second: float) -> None:
        vote = target.vote_of(subject.location, host)
        if vote.hosts or vote.host != host:
            vote.member(host, second, self.timing(subject.check)).record_success(second)
        self._prepare(vote, subject.check, host, second)
        vote.record_success(second)

    def record_failure(
        self, subject: Subject, host: str, at: float, is_living: Callable[[str], bool] = bool
    ) -> FailureEffect:
        """Record a failure, and return what it did to its location's vote."""
        vote, timing = self._target(subject, host, at, 0).vote_of(subject.location, host), self.timing(subject.check)
        if vote.hosts or vote.host != host:
            own = vote.member(host, at, timing)
            own.record_failure(at, timing)
            if vote.outvotes(own, timing, is_living):
                return "outvoted"
        was_down = vote.is_down
        self._prepare(vote, subject.check, host, at)
        vote.record_failure(at, timing)
        return "continues_run" if was_down else "starts_run"

    def _prepare(self, vote: Vote, check: str, host: str, at: float) -> None:
        """Note who gives a vote's next result, and whether results were missing before it."""
        vote.host, gap = host, at - vote.last_at
        if gap > GRACE_SECONDS and gap > self.timing(check).overdue_seconds:
            vote.resumed_at, vote.paused_at = at, vote.good_at

    def _target(self, subject: Subject, host: str, at: float, successes: int) -> Target:
        check = self.checks.get(subject.check)
        if check is None:
            check = self.checks[subject.check] = CheckResults(addresses=self._settings(subject.check).addresses)
        target = check.targets.get(subject.address or NO_ADDRESS)
        if target is None:
            target = check.targets[subject.address or NO_ADDRESS] = Target()
        check.successes += successes
        target.zone, target.check_successes = subject.zone, check.successes
        if subject.address and (lookup := check.targets.get(NO_ADDRESS)):
            self._record_success(lookup, subject, host, float(int(at)))  # a result at an address shows that DNS works
        return target

    def is_retired(self, key: TargetKey, at: float) -> bool:
        """Return whether the check has moved on to other addresses.

        That is measured in their successes, since no time counts in which nothing was probed.
        """
        name, address = key
        check, timing = self.checks[name], self.timing(name)
        target, configured = check.targets[address], self._settings(name).addresses
        if len(configured) > 1 and address in configured:
            return False
        rounds = (check.successes - target.check_successes) / (len(check.targets) * max(1, len(target.votes)))
        rounds_in_flight = 2 * timing.timeout_seconds // timing.interval_seconds  # a restart may lose one timeout's
        is_unused = rounds >= ROUNDS_UNTIL_RETIRED + rounds_in_flight and at - target.last_at > timing.unknown_seconds
        return is_unused or (target.last_at < check.moved_at and self._has_moved(name, at))

    def record_moves(self, at: float) -> None:
        """Note the checks whose configured addresses differ from those of their results."""
        for name in self.checks.keys() & self._service.checks.keys():
            check, addresses = self.checks[name], self._settings(name).addresses
            if check.addresses not in (None, addresses):
                check.moved_at = float(int(at))
            check.addresses = addresses

    def _has_moved(self, name: str, at: float) -> bool:
        """Return whether each address that is configured now is down, or has been up for as long as a recovery takes."""
        check, lasting = self.checks[name], RECOVERY_SECONDS + self.timing(name).timeout_seconds + GRACE_SECONDS
        probed = [target for target in check.targets.values() if target.last_at >= check.moved_at]
        votes = (vote for target in probed if not target.is_down for vote in target.votes.values())
        return len(probed) >= self._settings(name).address_count and all(
            vote.is_up and at - max(vote.up_since, check.moved_at) >= lasting
            for vote in votes
            if vote.last_at >= check.moved_at
        )

    def drop(self, key: TargetKey) -> None:
        """Forget a target."""
        name, address = key
        del self.checks[name].targets[address]
        if not self.checks[name].targets:
            del self.checks[name]

    def forget_votes(self, is_gone: IsGone) -> None:
        """Forget the results of the locations that no longer run a check."""
        for (check, _), target in self.targets():
            target.votes = {name: vote for name, vote in target.votes.items() if not is_gone(check, name)}

    def still_healthy(self, failing: Collection[TargetKey], since: float, now: float) -> StillHealthy:
        """Return what is known to work besides the ``failing`` targets. Only a current success since then shows that."""
        oldest = max(since, now - max((self.timing(check).unknown_seconds for check in self.checks), default=0.0))

        def works(votes: Collection[Vote]) -> bool:
            return any(vote.good_at >= oldest for vote in votes) and all(vote.failed_at < since for vote in votes)

        by_check: dict[str, list[Vote]] = {}
        by_address: dict[str, list[Vote]] = {}
        by_location: dict[str, list[Vote]] = {}
        failing_checks = {check for check, _ in failing}
        for (check, address), target in self.targets():
            by_check.setdefault(check, []).extend(target.votes.values())
            if address and check in failing_checks:
                by_address.setdefault(address, []).extend(target.votes.values())
            for location, vote in target.votes.items() if (check, address) in failing else ():
                by_location.setdefault(location, []).append(vote)
        groups = (by_check, by_address, by_location)
        return StillHealthy(*(tuple(name for name in sorted(group) if works(group[name])) for group in groups))

    def scope_of(self, failing: Collection[TargetKey]) -> dict[str, str]:
        """Return the narrowest scope that holds the failing targets (``docs/reference/scope.md``)."""
        zones = {key: target.zone for key, target in self.targets() if key in failing or not self._is_lookup(key)}
        zone = _only_one_of({zones[key] for key in failing if key in zones}, set(zones.values()))
        check = _only_one_of({check for check, _ in failing}, {*self.checks, *self._service.checks})
        if zone:
            return {"zone": zone, "endpoint": check} if check else {"zone": zone, "service": self._service.name}
        if address := _only_one_of({address for _, address in failing}, {address for _, address in zones}):
            return {"router": address}
        return {"endpoint": check} if check else {"service": self._service.name}

    def _is_lookup(self, key: TargetKey) -> bool:
        """Return whether a target stands for the DNS lookup of a check with several addresses."""
        check, address = key
        return address == NO_ADDRESS and len(self.checks[check].targets) > 1


def _only_one_of(failed: Collection[str | None], known: Collection[str | None]) -> str | None:
    """Return the name that failed, if it is the only one among several."""
    return next(iter(failed)) if len(failed) == 1 and len(known) > 1 else None
