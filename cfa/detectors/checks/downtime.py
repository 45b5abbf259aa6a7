"""Measure the downtime of one alert, which may stay open through healthy times (pure).

Downtime is a list of stretches, and is measured in two ways.

A check that is *down* counts from the time at which a quorum of locations fail until its first good result. If one of
its four addresses is down for 60 s, the share is 0.25 and the downtime is 15 s.

If only some probes fail, the failures are *sampled*: each failed probe on the regular schedule stands for the time
until the next probe. Three failures of a check that runs every 10 s are 30 s of downtime. Only the check with the most
sampled downtime counts.
"""

from collections.abc import Mapping

import msgspec

from cfa.config.policy import BLIND_SECONDS, GRACE_SECONDS
from cfa.detectors.checks.ended_stretches import EndedStretches
from cfa.detectors.checks.target import Target
from cfa.detectors.checks.vote import Timing
from fivenines_core.model.spans import Stretch, whole_second, worst_of
from fivenines_core.wire.marks import NEVER, ScopeMapping, Timestamp
from fivenines_core.wire.scope import Scope


class DownCheck(msgspec.Struct, kw_only=True):
    """A check that is down."""

    addresses: list[str]
    since: Timestamp
    """It has been down at exactly these addresses since this time."""
    began_at: Timestamp
    """It has been down at any address since this time."""
    known_until: Timestamp
    """The check's next result is overdue at this time."""
    share: float = 1.0
    """The fraction of the check's addresses that are down."""

    def is_known_at(self, at: float) -> bool:
        """Return whether the check still had results at ``at``. A gap of up to ``BLIND_SECONDS`` is tolerated."""
        return at <= self.known_until + BLIND_SECONDS

    def until(self, at: float) -> Stretch:
        """Return the check's downtime up to ``at``, or up to when its results stopped if that was earlier."""
        if self.is_known_at(at):
            return Stretch(self.since, at, self.share)
        # ``known_until`` includes a grace period for the result to arrive, which is not downtime.
        stopped_at = whole_second(self.known_until - GRACE_SECONDS)
        return Stretch(self.since, max(self.since, stopped_at), self.share)

    def update_share(self, targets: Mapping[str, Target]) -> None:
        """Set the share of the check's addresses that are down, given all its targets by address."""
        # An empty address means that the whole check is down. Either the check has a single address, or the DNS lookup
        # for all of its addresses has failed.
        has_empty_address = not all(self.addresses)
        if has_empty_address:
            self.share = 1.0
            return
        # An address that has not succeeded since the outage began is not known to work, and does not count.
        working = 0
        for address, target in targets.items():
            has_succeeded = any(vote.good_at >= self.began_at for vote in target.votes.values())
            if address and address not in self.addresses and has_succeeded:
                working += 1
        self.share = len(self.addresses) / (len(self.addresses) + working)


class DowntimeMeter(EndedStretches):
    """The stretches that have ``ended``, and the checks that are still ``down``."""

    down: dict[str, DownCheck] = msgspec.field(default_factory=dict)
    samples: dict[str, dict[str, float]] = msgspec.field(default_factory=dict)
    """The seconds of sampled failures, by check and location."""
    sampled_seconds: float = 0.0
    """The sampled downtime that has been added to ``ended`` so far."""
    sampled_until: Timestamp = NEVER
    """The end of the latest stretch of sampled downtime."""
    scope: ScopeMapping | None = None
    """What all failing targets had in common: any of their check, address and zone. None before the first failure.

    It goes into the uptime record. There it decides whether maintenance of, say, a single zone covers the downtime.
    """

    def widen_scope(self, check: str, address: str, zone: str | None) -> None:
        """Add a failing target to ``scope``, which keeps only what this target shares with the earlier ones.

        A scope with fewer keys is wider: after a check has failed at two addresses, the scope names no address.
        """
        of_target = Scope(check=check, address=address, zone=zone or "")
        so_far = of_target if self.scope is None else self.scope
        self.scope = {key: value for key, value in so_far.items() if value and of_target[key] == value}

    def follow(
        self, check: str, targets: Mapping[str, Target], evaluated: Target, timing: Timing, min_seconds: float
    ) -> None:
        """Begin, prolong or end a check's stretch of downtime after one of its targets was evaluated.

        ``targets`` are all of the check's targets by address, and ``evaluated`` is the one that may just have gone
        down or come up. A new stretch begins whenever the failing addresses change. An outage shorter than
        ``min_seconds`` is not added here, because :meth:`sample` counts its failures.
        """
        # A target adds downtime while it is down, unless enough other locations still reach it.
        addresses = [address for address, target in targets.items() if target.adds_downtime]
        failures = (vote.failed_at for address in addresses for vote in targets[address].votes.values())
        failed_at = max(failures, default=NEVER)
        known_until = failed_at + timing.overdue_seconds
        changed_at = whole_second(_changed_at(evaluated, timing))  # when ``evaluated`` went down or came up

        previous = self.down.get(check)
        if previous is None:
            if evaluated.adds_downtime:
                self._begin(
                    check,
                    DownCheck(addresses=addresses, since=changed_at, began_at=changed_at, known_until=known_until),
                    targets,
                )
            return

        previous.update_share(targets)
        # If the same addresses still fail, and the results had no gap, the stretch goes on.
        if addresses == previous.addresses and previous.is_known_at(failed_at):
            previous.known_until = max(previous.known_until, known_until)
            return

        # Otherwise the stretch ends, and the addresses that are down now begin a new one.
        changed_at = max(changed_at, previous.since)
        if changed_at - previous.began_at >= min_seconds:
            self.add(previous.until(changed_at))
        del self.down[check]
        if addresses:
            following = DownCheck(
                addresses=addresses, since=changed_at, began_at=previous.began_at, known_until=known_until
            )
            self._begin(check, following, targets)

    def _begin(self, check: str, down: DownCheck, targets: Mapping[str, Target]) -> None:
        down.update_share(targets)
        self.down[check] = down

    def sample(self, check: str, location: str, at: float, seconds: float, quorum: int) -> None:
        """Count a failed probe that stands for so many ``seconds``, as far as ``quorum`` locations agree.

        If three locations have sampled 30 s, 20 s and 10 s of a check, a quorum of two agrees on 20 s. Downtime is
        added only where that exceeds ``sampled_seconds``, so the worst check sets the total.
        """
        by_location = self.samples.setdefault(check, {})
        by_location[location] = by_location.get(location, 0.0) + seconds
        if len(by_location) < quorum:
            return
        agreed_seconds = sorted(by_location.values())[-quorum]
        if agreed_seconds <= self.sampled_seconds:
            return
        # The stretches are laid end to end. If they overlapped, the overlap would count only once.
        start = max(at, self.sampled_until)
        self.sampled_until = start + agreed_seconds - self.sampled_seconds  # only the seconds not yet counted
        self.sampled_seconds = agreed_seconds
        self.add(Stretch(start, self.sampled_until))

    def stretches(self, at: float) -> tuple[Stretch, ...]:
        """Return the downtime up to ``at``, in order and without overlaps."""
        ongoing = [down.until(at) for down in self.down.values()]
        without_overlaps = [piece for _, piece in worst_of([*self.ended, *ongoing])]
        return tuple(
            Stretch(piece.start, min(piece.end, at), piece.share) for piece in without_overlaps if piece.start < at
        )


def _changed_at(target: Target, timing: Timing) -> float:
    """Return when a target's downtime began if it is down now, or else when its downtime ended."""
    if target.adds_downtime:
        # Until outvoted_until, enough other locations still reached the target, so that time is not downtime.
        return max(target.down_from, target.outvoted_until)
    # When locations send a backlog of results, the first success to arrive may be from long after the recovery. The
    # outage therefore ends no later than the result that was due after its last failure.
    next_result_at = target.down_until + timing.interval_seconds + timing.timeout_seconds
    # ``down_until`` is the last failure that proves the outage. It stands in if the target is not up yet.
    return min(target.up_since or target.down_until, next_result_at)
